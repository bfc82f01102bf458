export * from './api';
export * from './diffs';
export * from './entities';
export * from './generated';
export * from './permissions';
export * from './problem';
export * from './text';
