// The pages against a stand-in for a node of release 0.4, which lacks routes and fields.
import { discoveryApiRef, fetchApiRef } from '@backstage/core-plugin-api';
import { mockApis, renderInTestApp, TestApiProvider } from '@backstage/test-utils';
import type { RemovedRows, Totals } from '@skein/backstage-plugin-common';
import { fireEvent, screen } from '@testing-library/react';
import { Log } from './migration/Log';
import { Usage } from './migration/Usage';
import { Downloads } from './parts/Downloads';
import { VersionOfPlan } from './plan/Version';
import { Bottleneck } from './programme/Bottleneck';
import { publishedOf, removedByRule, rowsOf } from './reports/totals';

const NOT_FOUND = { status: 404, code: 'NOT_FOUND', title: 'the path', detail: 'there is none', next: 'check it' };
const LOG = { lines: [{ node: 4711, atMillis: 0, level: 'warn', text: 'a batch failed' }], silent: [] };

async function fetch(address: unknown): Promise<Response> {
  const ok = String(address).endsWith('/logs');
  return { ok, json: async () => (ok ? LOG : NOT_FOUND) } as Response;
}

it('says what needs an upgrade, and why a download failed', async () => {
  await renderInTestApp(
    <TestApiProvider
      apis={[
        [discoveryApiRef, mockApis.discovery()],
        [fetchApiRef, { fetch }],
      ]}
    >
      <VersionOfPlan policy="p" />
      <Bottleneck />
      <Usage id="m" />
      <Log id="m" />
      <Downloads files={[{ label: 'Download', path: '/nothing', name: 'nothing.csv' }]} />
    </TestApiProvider>,
  );
  for (const text of [/Upgrade.*fleet's time/, /Upgrade.*who reads/, /Upgrade.*keep warnings/, '4711'])
    await screen.findByText(text);
  expect(screen.queryByRole('checkbox')).toBeNull();
  expect(screen.queryByRole('alert')).toBeNull();
  fireEvent.click(screen.getByText('Download'));
  await screen.findByText('Skein refused this: NOT_FOUND');
}, 60_000);

it('counts published tables by their phase, and invents no number of rows', () => {
  const totals = { phases: { committed: 3 }, proven: 2 } as unknown as Totals;
  expect(publishedOf(totals)).toBe(3);
  expect(rowsOf(totals)).toBe('unknown');
});

it('adds up the generations of a rule that has no name', () => {
  const removed = ['filter', 'clean[0]', 'filter'].map(
    (rule, generation) => ({ policy: 'p', generation, rule, tables: 1, rows: 5 }) as RemovedRows,
  );
  expect(removedByRule(removed)).toMatchObject([
    { rule: 'filter', tables: 2, rows: 10 },
    { rule: 'clean[0]', rows: 5 },
  ]);
});
