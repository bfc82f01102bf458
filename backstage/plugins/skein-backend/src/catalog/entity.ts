import { ANNOTATION_LOCATION, ANNOTATION_ORIGIN_LOCATION, type Entity, makeValidator } from '@backstage/catalog-model';
import {
  datasetKeys,
  entityName,
  MIGRATION_ANNOTATION,
  MIGRATION_API_VERSION,
  MIGRATION_KIND,
  type MigrationRow,
  TEAM_ANNOTATION,
  withQuery,
} from '@skein/backstage-plugin-common';
import type { Datasets } from './datasets';

export const LOCATION = 'skein:migrations';
const validator = makeValidator();

export type Site = { owner: string; pageUrl: string };
type Table = { connection: string; table: string; entityRef?: string };

export type MigrationEntity = Entity & {
  spec: {
    type: string;
    lifecycle: string;
    owner: string;
    policy: string;
    policyLabels: string[];
    source: Table;
    target: Table;
  };
};

/** Progress is left out: an entity changes only with its phase. */
export function toEntity(
  row: MigrationRow,
  labels: Record<string, string>,
  site: Site,
  datasets: Datasets,
): MigrationEntity {
  const [source, target] = datasetKeys(row).map(key => datasets.get(key));
  const allLabels = {
    ...labels,
    'skein/policy': row.policy,
    'skein/phase': row.phase,
    ...(row.problem && { 'skein/error-code': row.problem }),
  };
  // The catalog would refuse the whole entity for one such label. `spec.policyLabels` has all of them.
  const valid = Object.entries(allLabels).filter(
    ([key, value]) => validator.isValidLabelKey(key) && validator.isValidLabelValue(value),
  );
  return {
    apiVersion: MIGRATION_API_VERSION,
    kind: MIGRATION_KIND,
    metadata: {
      name: entityName(row),
      title: row.dataset,
      // Backstage renders this as Markdown, so it has no table's name.
      description: `From ${row.sourceConnection} to ${row.targetConnection}, by the policy ${row.policy}`,
      labels: Object.fromEntries(valid),
      annotations: {
        [ANNOTATION_LOCATION]: LOCATION,
        [ANNOTATION_ORIGIN_LOCATION]: LOCATION,
        [MIGRATION_ANNOTATION]: row.id,
        [TEAM_ANNOTATION]: row.team,
      },
      links: [{ title: 'All migrations of this policy', url: withQuery(site.pageUrl, { policy: row.policy }) }],
    },
    spec: {
      type: row.strategy ?? 'unplanned',
      lifecycle: row.phase,
      owner: ownerOf(row.team, site),
      policy: row.policy,
      policyLabels: Object.entries(labels).map(([key, value]) => `${key}=${value}`),
      source: { connection: row.sourceConnection, table: row.dataset, entityRef: source },
      target: { connection: row.targetConnection, table: row.target, entityRef: target },
    },
  };
}

function ownerOf(team: string, site: Site): string {
  return /^(group|user):([\w-]+\/)?[\w.-]+$/.test(team)
    ? team
    : site.owner.replace('{team}', team.replace(/[^\w.-]/g, '-'));
}
