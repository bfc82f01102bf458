// The form's state, and the policy that it means. Skein checks the policy.
import { RULE_FORMS } from '@skein/backstage-plugin-common';
import { stringify } from 'yaml';

/** Skein's default, and a scan of the jobs, which it requires by itself only for masked or renamed tables. */
export const CUTOVER_GATES = ['consumersScanned', 'writersMoved', 'views', 'timestamps', 'external'];

/** One of `RULE_FORMS`, with what was typed into its fields. */
export type ColumnRule = { kind: string; values: Record<string, string> };

export type Draft = {
  name: string;
  team: string;
  source: string;
  tables: string[];
  target: string;
  targetName: string;
  strategy?: 'merge' | 'adopt' | 'compare';
  ifExists: string;
  upsertKey: string;
  maxRejects: string;
  dropDuplicates: boolean;
  filter: string;
  columns: ColumnRule[];
  follow: boolean;
  quiet: string;
  timeout: string;
  probation: string;
  forge: string;
  repositories: string;
  stopsByCommand: boolean;
  merge: boolean;
  slot: { at: string; length: string; zone: string; days: string };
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
    ifExists: 'refuse',
    upsertKey: '',
    maxRejects: '',
    dropDuplicates: false,
    filter: '',
    columns: [],
    follow: false,
    quiet: '',
    timeout: '',
    probation: '',
    forge: '',
    repositories: '',
    stopsByCommand: false,
    merge: false,
    slot: { at: '', length: '', zone: '', days: '' },
    notBySubmitter: false,
    ...given,
  };
}

/** Anything but a number stays a string, so that Skein says what is wrong with it. */
function numberOr(text: string): number | string {
  return /^\d+(\.\d+)?$/.test(text) ? Number(text) : text;
}

function itemsOf(text: string): string[] {
  return text.split(/[\s,]+/).filter(Boolean);
}

function repositoriesOf({ forge, repositories }: Draft): object | undefined {
  const include = itemsOf(repositories).map(name => ({ name }));
  return include.length > 0 ? { connection: forge.trim(), include } : undefined;
}

/** A slot that is only half filled in is written too, so that Skein says what it lacks. */
function slotOf({ slot: { at, length, zone, days } }: Draft): object | undefined {
  const slot = {
    days: days.trim() ? itemsOf(days) : undefined,
    at: at.trim() || undefined,
    length: length.trim() || undefined,
    zone: zone.trim() || undefined,
  };
  return Object.values(slot).some(Boolean) ? slot : undefined;
}

export function toYaml(draft: Draft): string {
  const schema: Record<string, object[]> = {};
  for (const { kind, values } of draft.columns) {
    const fields = RULE_FORMS.find(form => form.key === kind)?.fields ?? [];
    const given = fields.map(field => ({ ...field, text: values[field.key]?.trim() })).filter(({ text }) => text);
    (schema[kind] ??= []).push(
      Object.fromEntries(given.map(field => [field.key, field.kind === 'integer' ? numberOr(field.text) : field.text])),
    );
  }
  const key = draft.upsertKey.split(',').map(column => column.trim());
  const cutover = {
    quiet: draft.quiet.trim() || undefined,
    timeout: draft.timeout.trim() || undefined,
    probation: draft.probation.trim() || undefined,
    stop: draft.stopsByCommand ? 'command' : undefined,
    merge: draft.merge || undefined,
    slot: slotOf(draft),
  };
  return stringify({
    apiVersion: 'skein/v1',
    kind: 'MigrationPolicy',
    metadata: { name: draft.name.trim(), owner: draft.team.trim() },
    spec: {
      source: { connection: draft.source, include: draft.tables },
      target: {
        connection: draft.target,
        name: draft.targetName.trim(),
        ifExists: draft.ifExists === 'refuse' ? undefined : draft.ifExists,
        upsert: draft.ifExists === 'upsert' ? { key } : undefined,
      },
      strategy: draft.strategy,
      rejects: draft.maxRejects.trim() ? { maxPercent: numberOr(draft.maxRejects.trim()) } : undefined,
      filter: draft.filter.trim() || undefined,
      clean: draft.dropDuplicates ? [{ dropDuplicates: 'exact' }] : undefined,
      schema: draft.columns.length > 0 ? schema : undefined,
      follow: draft.follow ? { every: '1h', settle: '5m' } : undefined,
      repositories: draft.strategy === 'compare' ? undefined : repositoriesOf(draft),
      cutover: draft.strategy === 'compare' ? undefined : { ...cutover, require: CUTOVER_GATES },
      approval: { required: true, notBySubmitter: draft.notBySubmitter },
    },
  });
}
