import { discoveryApiRef, fetchApiRef } from '@backstage/core-plugin-api';
import { permissionApiRef } from '@backstage/plugin-permission-react';
import { mockApis, renderInTestApp, TestApiProvider } from '@backstage/test-utils';
import type { MigrationDetail } from '@skein/backstage-plugin-common';
import { screen } from '@testing-library/react';
import { PhaseLabel } from '../parts/phases';
import { rootRouteRef } from '../routes';
import { Actions } from './Actions';

jest.mock('../api/rights', () => ({ useRights: () => ({ may: () => true }), isDecision: () => false }));

const missingRows = { summary: 'rows are missing', next: 'copy the rows', files: null };

async function show(phase: string, allowed: string[], next?: object): Promise<void> {
  const row = { id: 'm', team: 'red', phase, follow: { handover: {}, missingRows } };
  await renderInTestApp(
    <TestApiProvider
      apis={[
        [discoveryApiRef, mockApis.discovery()],
        [fetchApiRef, { fetch: () => Promise.reject(new TypeError('offline')) }],
        [permissionApiRef, mockApis.permission()],
      ]}
    >
      <PhaseLabel phase={phase} stage="handed-over" lacksRows />
      <Actions detail={{ row, allowed, next } as unknown as MigrationDetail} />
    </TestApiProvider>,
    { mountedRoutes: { '/migrations': rootRouteRef } },
  );
}

function variantOf(name: string): string | null {
  return screen.getByRole('button', { name }).getAttribute('data-variant');
}

it('makes the copy of late writes the primary choice of a paused table', async () => {
  await show('paused', ['resume']);
  expect(variantOf('Copy late writes')).toBe('primary');
  expect(variantOf('Resume without the missing rows')).toBe('secondary');
}, 60_000);

it('keeps the button and the warning after a resume', async () => {
  await show('committed', []);
  expect(variantOf('Copy late writes')).toBe('primary');
  expect(screen.queryByText('Rows missing')).not.toBeNull();
  expect(screen.queryByText('Cut over')).toBeNull();
}, 60_000);

it("offers the node's next step once, as the primary button", async () => {
  await show('paused', ['resume'], { kind: 'copyLate', label: 'Copy late writes', summary: 'Rows are missing.' });
  expect(variantOf('Copy late writes')).toBe('primary');
  expect(variantOf('Resume without the missing rows')).toBe('secondary');
}, 60_000);

it('shows a step of a newer node as a quoted command', async () => {
  await show('committed', [], {
    kind: 'polish',
    label: 'Polish',
    summary: 'It is dull.',
    command: ['polish', "a'; b"],
  });
  expect(screen.queryByText("skein polish 'a'\\''; b'")).not.toBeNull();
  expect(screen.queryByRole('button', { name: 'Polish' })).toBeNull();
}, 60_000);
