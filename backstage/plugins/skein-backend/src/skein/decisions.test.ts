import { PLAN_FORMAT } from '@skein/backstage-plugin-common';
import { decide } from './decisions';
import type { Caller } from './People';

const seen = [{ migration: 'm' }];

function laterFleet(planFormat: number): Caller {
  const answers: Record<string, unknown> = {
    '/v1/fleet': { format: PLAN_FORMAT + 1 },
    '/v1/migrations/m/plan': { planned: { ready: { format: planFormat, source: { dataset: 'shop.orders' } } } },
    '/v1/decisions': { done: 1 },
  };
  return async <T>({ path }: { path: string }) => answers[path] as T;
}

it('approves a plan of a later fleet that uses nothing new', async () => {
  await expect(decide(laterFleet(PLAN_FORMAT), { approve: true, seen })).resolves.toEqual({ done: 1 });
});

it('rejects a plan of a later format, but does not approve it', async () => {
  const call = laterFleet(PLAN_FORMAT + 1);
  await expect(decide(call, { approve: true, seen })).rejects.toThrow('the plan of shop.orders');
  await expect(decide(call, { approve: false, seen })).resolves.toEqual({ done: 1 });
});
