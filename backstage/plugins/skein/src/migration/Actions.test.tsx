import { discoveryApiRef, fetchApiRef } from '@backstage/core-plugin-api';
import { permissionApiRef } from '@backstage/plugin-permission-react';
import { mockApis, renderInTestApp, TestApiProvider } from '@backstage/test-utils';
import type { MigrationDetail } from '@skein/backstage-plugin-common';
import { screen } from '@testing-library/react';
import { PhaseLabel } from '../parts/phases';
import { rootRouteRef } from '../routes';
import { Actions } from './Actions';

jest.mock('../api/hooks', () => ({
  ...jest.requireActual('../api/hooks'),
  useRead: (path?: string) => ({ value: path === '/whoami' ? { grants: [{ roles: ['operator'] }] } : undefined }),
}));

const LABELS: Record<string, string> = {
  copyLate: 'Copy late writes',
  resume: 'Resume without the missing rows',
  sync: 'Sync now',
};

async function show(phase: string, verbs: string[], next?: object): Promise<void> {
  const row = { id: 'm', team: 'red', phase };
  const actions = verbs.map(verb => ({ verb, label: LABELS[verb] }));
  await renderInTestApp(
    <TestApiProvider
      apis={[
        [discoveryApiRef, mockApis.discovery()],
        [fetchApiRef, { fetch: () => Promise.reject(new TypeError('offline')) }],
        [permissionApiRef, mockApis.permission()],
      ]}
    >
      <PhaseLabel phase={phase} stage="handed-over" condition="missing-rows" />
      <Actions detail={{ row, actions, next } as unknown as MigrationDetail} />
    </TestApiProvider>,
    { mountedRoutes: { '/migrations': rootRouteRef } },
  );
}

function variantOf(name: string): string | null {
  return screen.getByRole('button', { name }).getAttribute('data-variant');
}

it('makes the copy of late writes the primary choice of a paused table', async () => {
  await show('paused', ['copyLate', 'resume']);
  expect(variantOf('Copy late writes')).toBe('primary');
  expect(variantOf('Resume without the missing rows')).toBe('secondary');
}, 60_000);

it('keeps the button and the warning after a resume', async () => {
  await show('committed', ['copyLate']);
  expect(variantOf('Copy late writes')).toBe('primary');
  expect(screen.queryByText('Rows missing')).not.toBeNull();
  expect(screen.queryByText('Cut over')).toBeNull();
}, 60_000);

it("offers the node's next step once, as the primary button", async () => {
  await show('paused', ['copyLate', 'resume'], {
    kind: 'copyLate',
    label: 'Copy late writes',
    summary: 'Rows are missing.',
  });
  expect(variantOf('Copy late writes')).toBe('primary');
  expect(variantOf('Resume without the missing rows')).toBe('secondary');
}, 60_000);

it('offers nothing that the node does not, whatever the phase', async () => {
  await show('committed', []);
  expect(screen.queryAllByRole('button')).toEqual([]);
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
