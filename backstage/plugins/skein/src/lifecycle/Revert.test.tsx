import { discoveryApiRef, fetchApiRef } from '@backstage/core-plugin-api';
import { mockApis, renderInTestApp, TestApiProvider } from '@backstage/test-utils';
import { fireEvent, screen, waitFor, within } from '@testing-library/react';
import { Revert } from './Revert';

it('gives up only the writes that the person has seen and ticked', async () => {
  const loss = { rows: 7, partitions: 1, changes: ['dt=2: 7 rows added'], tag: 'skein-reverted-3' };
  const tables = [{ migration: 'm', dataset: 'db.t', target: 'db.t', loss }];
  const requests: { dryRun?: boolean; giveUp?: string }[] = [];
  async function fetch(_url: unknown, init?: RequestInit): Promise<Response> {
    requests.push(JSON.parse(String(init?.body)));
    const answer = { tables, staying: [], refused: [], giveUp: 'code' };
    return new Response(JSON.stringify(answer), { headers: { 'content-type': 'application/json' } });
  }
  await renderInTestApp(
    <TestApiProvider
      apis={[
        [discoveryApiRef, mockApis.discovery()],
        [fetchApiRef, { fetch }],
      ]}
    >
      <Revert migration="m" effect="Stop the jobs first." />
    </TestApiProvider>,
  );
  fireEvent.click(screen.getByRole('button', { name: 'Revert' }));
  const dialog = within(await screen.findByRole('dialog'));
  await dialog.findByText('dt=2: 7 rows added');
  expect(dialog.queryByRole('button', { name: 'Revert' })).toBeNull();
  fireEvent.click(dialog.getByRole('checkbox'));
  fireEvent.click(await dialog.findByRole('button', { name: 'Revert' }));
  await waitFor(() => expect(requests.filter(one => !one.dryRun).map(one => one.giveUp)).toEqual(['code']));
}, 60_000);
