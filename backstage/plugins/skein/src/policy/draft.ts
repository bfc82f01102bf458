// The form's state, and the policy that it means. Skein checks the policy.
import { stringify } from 'yaml';

export type ColumnRule = { kind: 'add' | 'rename' | 'drop' | 'cast'; column: string; argument: string };

export type Draft = {
  name: string;
  team: string;
  source: string;
  tables: string[];
  target: string;
  targetName: string;
  dropDuplicates: boolean;
  filter: string;
  columns: ColumnRule[];
  follow: boolean;
  notBySubmitter: boolean;
};

export function emptyDraft(given: Partial<Draft>): Draft {
  return {
    name: '',
    team: '',
    source: '',
    tables: [],
    target: '',
    targetName: '{database}.{table}',
    dropDuplicates: false,
    filter: '',
    columns: [],
    follow: false,
    notBySubmitter: false,
    ...given,
  };
}

export function toYaml(draft: Draft): string {
  const schema: Record<string, object[]> = {};
  for (const rule of draft.columns) {
    const [column, argument] = [rule.column.trim(), rule.argument.trim()];
    const item = {
      add: { name: column, type: argument },
      rename: { from: column, to: argument },
      drop: { column },
      cast: { column, type: argument },
    }[rule.kind];
    (schema[rule.kind] ??= []).push(item);
  }
  return stringify({
    apiVersion: 'skein/v1',
    kind: 'MigrationPolicy',
    metadata: { name: draft.name.trim(), owner: draft.team.trim() },
    spec: {
      source: { connection: draft.source, include: draft.tables },
      target: { connection: draft.target, name: draft.targetName.trim() },
      filter: draft.filter.trim() || undefined,
      clean: draft.dropDuplicates ? [{ dropDuplicates: 'exact' }] : undefined,
      schema: draft.columns.length > 0 ? schema : undefined,
      follow: draft.follow ? { every: '1h', settle: '5m' } : undefined,
      approval: { required: true, notBySubmitter: draft.notBySubmitter },
    },
  });
}
