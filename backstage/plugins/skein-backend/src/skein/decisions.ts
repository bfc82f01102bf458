import { type ActionAnswer, PLAN_FORMAT, SkeinError } from '@skein/backstage-plugin-common';
import type { Caller } from './People';

type Decision = { approve?: boolean };

/** Approves or rejects plans. It approves none of a later release, because these plugins could not show all of it. */
export async function decide(call: Caller, decision: Decision): Promise<ActionAnswer> {
  if (decision.approve) await requireKnownFormat(call);
  return call({ path: '/v1/decisions', body: JSON.stringify(decision) });
}

async function requireKnownFormat(call: Caller): Promise<void> {
  const { format } = await call<{ format: number }>({ path: '/v1/fleet' });
  if (format <= PLAN_FORMAT) return;
  throw new SkeinError({
    status: 409,
    code: 'PLAN_CHANGED',
    title: 'the approval',
    detail: `the fleet has format ${format}, and the portal's plugins know format ${PLAN_FORMAT}, so nothing was approved`,
    next: "approve it in Skein's console, or upgrade the plugins",
  });
}
