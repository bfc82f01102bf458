import { discoveryApiRef, fetchApiRef } from '@backstage/core-plugin-api';
import { mockApis, renderInTestApp, TestApiProvider } from '@backstage/test-utils';
import { fireEvent, screen, waitFor } from '@testing-library/react';
import { CutoverRequest } from './CutoverRequest';

jest.mock('./CutoverProgress', () => ({ CutoverSteps: () => null }));

it('sends the window and the commits that the person has accepted', async () => {
  const window = "dt >= '2026-01-01'";
  const problem = { code: 'WRONG_PHASE', what: 'the cut-over', why: 'it has a window', next: 'accept it' };
  const scans = [{ id: 'abc', repository: 'jobs', summary: 'jobs at commit abc' }];
  const requests: { dryRun?: boolean; acceptedWindow?: string; commits?: object }[] = [];
  async function fetch(_url: unknown, init?: RequestInit): Promise<Response> {
    const request = JSON.parse(String(init?.body));
    requests.push(request);
    const answer = { window, scans, readiness: [], problem: request.acceptedWindow === window ? null : problem };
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
  await waitFor(() => expect(requests).toHaveLength(2));
  await screen.findByText('jobs at commit abc');
  expect(screen.queryByRole('button', { name: 'Cut over' })).toBeNull();
  fireEvent.click(screen.getByRole('checkbox', { name: /the code that will run/ }));
  fireEvent.click(await screen.findByRole('button', { name: 'Cut over' }));
  await waitFor(() => expect(requests.filter(one => !one.dryRun).map(one => one.acceptedWindow)).toEqual([window]));
  expect(requests.at(-1)?.commits).toEqual({ confirmed: ['abc'] });
}, 60_000);
