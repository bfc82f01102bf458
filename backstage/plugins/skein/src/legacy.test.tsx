import { discoveryApiRef, fetchApiRef } from '@backstage/core-plugin-api';
import { EntityProvider } from '@backstage/plugin-catalog-react';
import { permissionApiRef } from '@backstage/plugin-permission-react';
import { mockApis, renderInTestApp, TestApiProvider } from '@backstage/test-utils';
import { screen, waitFor } from '@testing-library/react';
import { Route, Routes } from 'react-router-dom';
import { EntitySkeinTeamCard, SkeinPage } from './legacy';
// Compiling these takes longer than a test may.
import './entity/TeamCard';
import './Router';

it('shows the page and a card in an app of the old frontend system', async () => {
  const fetch = () => Promise.reject(new TypeError('offline'));
  await renderInTestApp(
    <TestApiProvider
      apis={[
        [discoveryApiRef, mockApis.discovery()],
        [fetchApiRef, { fetch }],
        [permissionApiRef, mockApis.permission()],
      ]}
    >
      <Routes>
        <Route path="/migrations/*" element={<SkeinPage />} />
      </Routes>
      <EntityProvider entity={{ apiVersion: 'v1', kind: 'Group', metadata: { name: 'red' } }}>
        <EntitySkeinTeamCard />
      </EntityProvider>
    </TestApiProvider>,
    { routeEntries: ['/migrations'] },
  );
  await waitFor(() => expect(screen.getAllByText('Skein is not reachable')).toHaveLength(2), { timeout: 50_000 });
}, 60_000);
