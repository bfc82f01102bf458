import { type ActionAnswer, PLAN_FORMAT, type PlannedDataset, SkeinError } from '@skein/backstage-plugin-common';
import type { Caller } from './People';

type Decision = { approve?: boolean; items?: { migration: string }[]; seen?: { migration: string }[] };

/** Approves or rejects plans. It approves none that these plugins could not show completely. */
export async function decide(call: Caller, decision: Decision): Promise<ActionAnswer> {
  // No plan has a later format than its fleet.
  if (decision.approve && (await call<{ format: number }>({ path: '/v1/fleet' })).format > PLAN_FORMAT) {
    for (const { migration } of [...(decision.items ?? []), ...(decision.seen ?? [])]) {
      await requireKnownPlan(call, migration);
    }
  }
  return call({ path: '/v1/decisions', body: JSON.stringify(decision) });
}

async function requireKnownPlan(call: Caller, migration: string): Promise<void> {
  const path = `/v1/migrations/${encodeURIComponent(migration)}/plan`;
  const { planned } = await call<PlannedDataset>({ path, slow: true });
  if ('ready' in planned && planned.ready.format <= PLAN_FORMAT) return;
  throw new SkeinError({
    status: 409,
    code: 'PLAN_CHANGED',
    title: `the plan of ${'ready' in planned ? planned.ready.source.dataset : migration}`,
    detail: "the portal's plugins are older than the plan and cannot show all of it, so nothing was approved",
    next: "approve it in Skein's console, or upgrade the plugins",
  });
}
