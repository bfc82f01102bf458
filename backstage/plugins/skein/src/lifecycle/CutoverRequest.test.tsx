import { discoveryApiRef, fetchApiRef } from '@backstage/core-plugin-api';
import { mockApis, renderInTestApp, TestApiProvider } from '@backstage/test-utils';
import { fireEvent, screen, waitFor } from '@testing-library/react';
import { CutoverRequest } from './CutoverRequest';

jest.mock('./CutoverProgress', () => ({ CutoverSteps: () => null }));

it('sends the window that the person has accepted', async () => {
  const window = "dt >= '2026-01-01'";
  const problem = { code: 'WRONG_PHASE', what: 'the cut-over', why: 'it has a window', next: 'accept it' };
  const requests: { dryRun?: boolean; acceptedWindow?: string }[] = [];
  async function fetch(_url: unknown, init?: RequestInit): Promise<Response> {
    const request = JSON.parse(String(init?.body));
    requests.push(request);
    const answer = { window, readiness: [], problem: request.acceptedWindow === window ? null : problem };
    return new Response(JSON.stringify(answer), { headers: { 'content-type': 'application/json' } });
  }
  await renderInTestApp(
    <TestApiProvider
      apis={[
        [discoveryApiRef, mockApis.discovery()],
        [fetchApiRef, { fetch }],
      ]}
    >
      <CutoverRequest migrations={['m']} onClose={() => {}} />
    </TestApiProvider>,
  );
  const checkbox = await screen.findByRole('checkbox', { name: /2026-01-01/ });
  expect(screen.queryByRole('button', { name: 'Cut over' })).toBeNull();
  fireEvent.click(checkbox);
  fireEvent.click(await screen.findByRole('button', { name: 'Cut over' }));
  await waitFor(() => expect(requests.filter(one => !one.dryRun).map(one => one.acceptedWindow)).toEqual([window]));
}, 60_000);
