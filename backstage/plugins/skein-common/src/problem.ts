import type { EditConflict } from './generated';

/** The plugin's own codes. All others are Skein's. */
export const UNREACHABLE = 'SKEIN_UNREACHABLE';
export const PORTAL_FORBIDDEN = 'PORTAL_FORBIDDEN';

/** An error as Skein's API sends it. */
export type ProblemDocument = {
  status: number;
  code: string;
  title: string;
  detail: string;
  next: string;
  errors?: { path: string; message: string; hint: string | null }[];
  conflict?: EditConflict | null;
};

export function isProblemDocument(value: unknown): value is ProblemDocument {
  return typeof value === 'object' && value !== null && 'code' in value && 'detail' in value && 'next' in value;
}

export class SkeinError extends Error {
  readonly name = 'SkeinError';
  readonly problem: ProblemDocument;

  constructor(problem: ProblemDocument) {
    const errors = (problem.errors ?? []).map(({ path, message }) => `\n${path}: ${message}`).join('');
    const lines = problem.conflict?.changes.lines ?? [];
    const changes = lines.map(({ sign, name, text }) => `\n${sign}: ${name} ${text}`).join('');
    super(`${problem.code}: ${problem.title}: ${problem.detail}. Next: ${problem.next}${errors}${changes}`);
    this.problem = problem;
  }
}
