import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import {
  type ApplyAnswer,
  baseVersionOf,
  groupByDiff,
  type PlanDiff,
  type PlannedDataset,
  type PlanTotals,
  type PolicyDetail,
  type PolicyPreview,
  type Problem,
  type ReadinessItem,
  SkeinError,
  withQuery,
} from '@skein/backstage-plugin-common';
import type { Caller } from './People';

/** Plans, and refusals, that a preview shows. */
const SHOWN = 100;

type Selected = Pick<ApplyAnswer, 'warnings' | 'published' | 'pending'>;
type Line = {
  selected?: Selected;
  dataset?: PlannedDataset;
  readiness?: { items: ReadinessItem[] };
  failed?: Problem;
  end?: PlanTotals;
};
type PolicyIdentity = Pick<PolicyPreview, 'policy' | 'version'>;
type Plans = Omit<PolicyPreview, keyof PolicyIdentity>;

/** The name of a policy, and the newest version under that name. An invalid document has an empty name. */
async function identifyPolicy(call: Caller, body: string): Promise<PolicyIdentity> {
  const { policy } = await call<{ policy: string | null }>({ path: '/v1/lint', body });
  if (!policy) return { policy: '', version: 0 };
  try {
    const detail = await call<PolicyDetail>({ path: `/v1/policies/${encodeURIComponent(policy)}?current=true` });
    return { policy, version: baseVersionOf(detail) };
  } catch (error) {
    if (error instanceof SkeinError && error.problem.status === 404) return { policy, version: 0 };
    throw error;
  }
}

export async function planPolicy(call: Caller, body: string): Promise<PolicyPreview> {
  return {
    ...(await identifyPolicy(call, body)),
    ...(await call({ path: '/v1/plan?readiness=true', body, read: readPlans })),
  };
}

/** Skein refuses a document that would undo a change after `baseVersion`, and with 0 one whose name is taken. */
export function applyPolicy(
  call: Caller,
  body: string,
  { reason, baseVersion }: { reason?: string; baseVersion?: number },
): Promise<ApplyAnswer> {
  return call({ path: withQuery('/v1/policies', { reason, baseVersion }), body });
}

function warningsOf({ warnings = [], published = [] }: Selected): string[] {
  const ofTables = published.slice(0, SHOWN).flatMap(table => table.warnings.map(one => `${table.dataset}: ${one}`));
  const more = published.length > SHOWN ? [`${published.length - SHOWN} more published tables have warnings`] : [];
  return [...new Set([...warnings, ...ofTables, ...more])];
}

async function readPlans(input: Readable): Promise<Plans> {
  const shown: Omit<Plans, 'groups' | 'totals'> = {
    plans: [],
    refusals: [],
    warnings: [],
    published: [],
    readiness: [],
  };
  const diffs: { table: string; diff: PlanDiff }[] = [];
  for await (const text of createInterface({ input })) {
    const { selected, dataset, readiness, failed, end }: Line = JSON.parse(text);
    if (selected) {
      shown.warnings = warningsOf(selected);
      shown.pending = selected.pending;
      shown.published = (selected.published ?? []).slice(0, SHOWN).filter(({ changes }) => changes.length > 0);
    }
    if (readiness) shown.readiness = readiness.items;
    if (end) {
      const groups = groupByDiff(diffs).map(group => ({
        diff: group[0].diff,
        tables: group.map(({ table }) => table),
      }));
      return { ...shown, groups, totals: end };
    }
    if (failed)
      throw new SkeinError({
        status: 502,
        code: failed.code,
        title: failed.what,
        detail: failed.why,
        next: failed.next,
      });
    if (!dataset) continue;
    if ('refused' in dataset.planned) {
      if (shown.refusals.length < SHOWN) shown.refusals.push(dataset.planned.refused);
    } else if ('ready' in dataset.planned) {
      // A whole plan names every file of its table.
      const { source, target, strategy, rules, notes, script, undo } = dataset.planned.ready;
      if (dataset.diff) diffs.push({ table: source.dataset, diff: dataset.diff });
      if (shown.plans.length >= SHOWN) continue;
      shown.plans.push({
        source: { dataset: source.dataset, columns: source.columns },
        target,
        strategy,
        rules,
        notes,
        script,
        undo,
        diff: dataset.diff,
        downstream: dataset.downstream,
      });
    }
  }
  throw new Error('the list of plans ended early');
}
