import { discoveryApiRef, fetchApiRef } from '@backstage/core-plugin-api';
import { mockApis, renderInTestApp, TestApiProvider } from '@backstage/test-utils';
import type { PolicyDetail } from '@skein/backstage-plugin-common';
import { fireEvent, screen, waitFor } from '@testing-library/react';
import { rootRouteRef } from '../routes';
import { PolicyEditor } from './ChangePolicyPage';
import { Review } from './Review';

const TOTALS = { ready: 0, refused: 0, settled: 0, unchanged: 1, bytes: 0 };
const PREVIEW = { policy: 'p', plans: [], groups: [], published: [], readiness: [], refusals: [], warnings: [] };
const MERGED = 'the draft with the mask';
const STALE = {
  status: 409,
  code: 'PLAN_CHANGED',
  title: 'policy p',
  detail: 'it is based on version 1',
  next: 'add these changes',
  conflict: { changes: { lines: [{ sign: 'added', name: 'spec.schema.mask', text: 'email' }] }, merged: MERGED },
};

/** Shows a page against a backend in which `p` has `version`, and returns the requests that apply a policy. */
async function show(page: JSX.Element, version: number): Promise<object[]> {
  const applied: object[] = [];
  async function fetch(address: unknown, options?: RequestInit): Promise<Response> {
    if (String(address).endsWith('/plan'))
      return { ok: true, json: async () => ({ ...PREVIEW, totals: TOTALS, version }) } as Response;
    applied.push(JSON.parse(String(options?.body)));
    return { ok: false, json: async () => STALE } as Response;
  }
  await renderInTestApp(
    <TestApiProvider
      apis={[
        [discoveryApiRef, mockApis.discovery()],
        [fetchApiRef, { fetch }],
      ]}
    >
      {page}
    </TestApiProvider>,
    { mountedRoutes: { '/migrations': rootRouteRef } },
  );
  return applied;
}

async function press(name: string): Promise<void> {
  fireEvent.click(await screen.findByRole('button', { name }));
}

it('keeps a stale draft, shows the other change, and sends the merge only when asked', async () => {
  const detail = { row: { name: 'p' }, document: { metadata: { baseVersion: 1 } } } as unknown as PolicyDetail;
  const applied = await show(<PolicyEditor detail={detail} />, 2);
  const yaml = screen.getByLabelText<HTMLTextAreaElement>('YAML');
  fireEvent.change(yaml, { target: { value: 'a pasted draft' } });
  await press('Show plans');
  fireEvent.change(await screen.findByLabelText(/^Reason/), { target: { value: 'why' } });
  await press('Submit');
  expect((await screen.findByRole('list', { name: 'Changes since your edit began' })).textContent).toMatch(/mask/);
  expect(yaml.value).toBe('a pasted draft');

  await press('Add these changes to my draft');
  expect(yaml.value).toBe(MERGED);
  expect(applied).toEqual([{ policy: 'a pasted draft', reason: 'why', baseVersion: 1 }]);
  await press('Submit');
  await waitFor(() => expect(applied[1]).toMatchObject({ policy: MERGED, reason: 'why' }));
}, 60_000);

it('offers no way to submit a new policy under a name that is taken', async () => {
  await show(<Review policy="a draft" missing={[]} />, 3);
  await press('Show plans');
  await screen.findByText('The policy p exists');
  expect(screen.getByRole<HTMLButtonElement>('button', { name: 'Submit' }).disabled).toBe(true);
}, 60_000);

it('lets Skein refuse a name that is taken after the plan', async () => {
  const applied = await show(<Review policy="a draft" missing={[]} />, 0);
  await press('Show plans');
  await press('Submit');
  await waitFor(() => expect(applied).toEqual([{ policy: 'a draft', reason: '', baseVersion: 0 }]));
}, 60_000);
