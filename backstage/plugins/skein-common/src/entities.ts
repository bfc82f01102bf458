import type { Entity } from '@backstage/catalog-model';
import type { MigrationRow } from './generated';

export const MIGRATION_API_VERSION = 'skein/v1';
export const MIGRATION_KIND = 'Migration';

/** On a migration's entity: its id in Skein. */
export const MIGRATION_ANNOTATION = 'skein/migration';
/** On a migration's entity, its team. On a group, the team in Skein, if that is not the group's name. */
export const TEAM_ANNOTATION = 'skein/team';
/** On the entity of a dataset: `CONNECTION:DATABASE.TABLE`. */
export const DATASET_ANNOTATION = 'skein/dataset';

export function isMigration(entity: Entity): boolean {
  return entity.apiVersion === MIGRATION_API_VERSION && entity.kind === MIGRATION_KIND;
}

export function isDataset(entity: Entity): boolean {
  return Boolean(entity.metadata.annotations?.[DATASET_ANNOTATION]);
}

/** The values of `DATASET_ANNOTATION` that mean a migration's source and its target. */
export function datasetKeys(row: MigrationRow): [string, string] {
  return [`${row.sourceConnection}:${row.dataset}`, `${row.targetConnection}:${row.target}`];
}

/** A name that the catalog accepts, whatever the table is called. */
export function entityName({ id, dataset }: Pick<MigrationRow, 'id' | 'dataset'>): string {
  const words =
    dataset
      .toLowerCase()
      .slice(0, 50)
      .match(/[a-z0-9]+/g) ?? [];
  return [...words, id.slice(-12)].join('-');
}
