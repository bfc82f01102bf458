import { createFrontendPlugin, PageBlueprint } from '@backstage/frontend-plugin-api';
import { EntityCardBlueprint, EntityContentBlueprint } from '@backstage/plugin-catalog-react/alpha';
import { RiSwapBoxLine } from '@remixicon/react';
import { isDataset, isMigration } from '@skein/backstage-plugin-common';
import { rootRouteRef } from './routes';

export const skeinPlugin = createFrontendPlugin({
  pluginId: 'skein',
  title: 'Migrations',
  icon: <RiSwapBoxLine />,
  routes: { root: rootRouteRef },
  extensions: [
    PageBlueprint.make({
      params: {
        path: '/migrations',
        title: 'Migrations',
        icon: <RiSwapBoxLine />,
        routeRef: rootRouteRef,
        loader: () => import('./Router').then(({ Router }) => <Router />),
      },
    }),
    EntityContentBlueprint.make({
      name: 'migration',
      params: {
        path: '/migration',
        title: 'Migration',
        filter: isMigration,
        loader: () => import('./entity/Migration').then(({ MigrationContent }) => <MigrationContent />),
      },
    }),
    EntityCardBlueprint.make({
      name: 'migration',
      params: {
        type: 'content',
        filter: isMigration,
        loader: () => import('./entity/Migration').then(({ MigrationCard }) => <MigrationCard />),
      },
    }),
    EntityCardBlueprint.make({
      name: 'dataset',
      params: {
        type: 'content',
        filter: isDataset,
        loader: () => import('./entity/DatasetCard').then(({ DatasetCard }) => <DatasetCard />),
      },
    }),
    EntityCardBlueprint.make({
      name: 'team',
      params: {
        type: 'content',
        filter: { kind: 'group' },
        loader: () => import('./entity/TeamCard').then(({ TeamCard }) => <TeamCard />),
      },
    }),
  ],
});
