import { PLAN_FORMAT } from '@skein/backstage-plugin-common';
import { decide } from './decisions';
import type { Caller } from './People';

function fleetOf(format: number): Caller {
  const answers: Record<string, unknown> = { '/v1/fleet': { format }, '/v1/decisions': { done: 1 } };
  return async <T>({ path }: { path: string }) => answers[path] as T;
}

it('approves a plan in a fleet of its own release', async () => {
  await expect(decide(fleetOf(PLAN_FORMAT), { approve: true })).resolves.toEqual({ done: 1 });
});

it('rejects a plan in a fleet of a later release, but does not approve it', async () => {
  const call = fleetOf(PLAN_FORMAT + 1);
  await expect(decide(call, { approve: true })).rejects.toThrow(`the fleet has format ${PLAN_FORMAT + 1}`);
  await expect(decide(call, { approve: false })).resolves.toEqual({ done: 1 });
});
