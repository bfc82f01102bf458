import { coreServices, createBackendModule } from '@backstage/backend-plugin-api';
import { catalogProcessingExtensionPoint, catalogServiceRef } from '@backstage/plugin-catalog-node';
import { Fleet } from '../skein/Fleet';
import { readSettings } from '../skein/settings';
import { findDatasets } from './datasets';
import { migrationProcessor } from './processor';
import { MigrationProvider } from './MigrationProvider';

/** Mirrors migrations into the catalog. */
export default createBackendModule({
  pluginId: 'catalog',
  moduleId: 'skein',
  register(env) {
    env.registerInit({
      deps: {
        auth: coreServices.auth,
        catalog: catalogServiceRef,
        config: coreServices.rootConfig,
        logger: coreServices.logger,
        processing: catalogProcessingExtensionPoint,
        scheduler: coreServices.scheduler,
      },
      async init({ auth, catalog, config, logger, processing, scheduler }) {
        const settings = readSettings(config);
        processing.addProcessor(migrationProcessor);
        processing.addEntityProvider(
          new MigrationProvider({
            fleet: new Fleet(settings, logger),
            site: {
              owner: settings.owner,
              pageUrl: config.getString('app.baseUrl').replace(/\/$/, '') + settings.pagePath,
            },
            findDatasets: async () => findDatasets(catalog, await auth.getOwnServiceCredentials()),
            // Each instance of the backend remembers what it has sent, so each runs the task. Equal entities change nothing.
            runner: scheduler.createScheduledTaskRunner({
              scope: 'local',
              frequency: { seconds: 2 },
              initialDelay: { seconds: 2 },
              timeout: { minutes: 10 },
            }),
          }),
        );
      },
    });
  },
});
