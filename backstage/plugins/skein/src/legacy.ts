// For apps on the old frontend system.
import { createComponentExtension, createPlugin, createRoutableExtension } from '@backstage/core-plugin-api';
import { rootRouteRef } from './routes';

export { isDataset, isMigration } from '@skein/backstage-plugin-common';

export const skeinPlugin = createPlugin({ id: 'skein', routes: { root: rootRouteRef } });

export const SkeinPage = skeinPlugin.provide(
  createRoutableExtension({
    name: 'SkeinPage',
    mountPoint: rootRouteRef,
    component: () => import('./Router').then(m => m.Router),
  }),
);

function component(name: string, lazy: () => Promise<() => JSX.Element>): () => JSX.Element {
  return skeinPlugin.provide(createComponentExtension({ name, component: { lazy } }));
}

export const EntitySkeinMigrationContent = component('EntitySkeinMigrationContent', () =>
  import('./entity/Migration').then(m => m.MigrationContent),
);
export const EntitySkeinMigrationCard = component('EntitySkeinMigrationCard', () =>
  import('./entity/Migration').then(m => m.MigrationCard),
);
export const EntitySkeinDatasetCard = component('EntitySkeinDatasetCard', () =>
  import('./entity/DatasetCard').then(m => m.DatasetCard),
);
export const EntitySkeinTeamCard = component('EntitySkeinTeamCard', () =>
  import('./entity/TeamCard').then(m => m.TeamCard),
);
