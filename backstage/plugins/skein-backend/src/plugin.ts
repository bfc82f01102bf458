import { coreServices, createBackendPlugin } from '@backstage/backend-plugin-api';
import { notificationService } from '@backstage/plugin-notifications-node';
import { skeinPermissions } from '@skein/backstage-plugin-common';
import { notify } from './notifications/notify';
import { openStore } from './notifications/store';
import { createRouter } from './router';
import { Fleet } from './skein/Fleet';
import { People } from './skein/People';
import { readSettings } from './skein/settings';

/** Calls Skein for the signed-in person, and sends notifications. */
export const skeinPlugin = createBackendPlugin({
  pluginId: 'skein',
  register(env) {
    env.registerInit({
      deps: {
        config: coreServices.rootConfig,
        database: coreServices.database,
        httpAuth: coreServices.httpAuth,
        httpRouter: coreServices.httpRouter,
        logger: coreServices.logger,
        notifications: notificationService,
        permissions: coreServices.permissions,
        permissionsRegistry: coreServices.permissionsRegistry,
        scheduler: coreServices.scheduler,
        userInfo: coreServices.userInfo,
      },
      async init(services) {
        const settings = readSettings(services.config);
        services.permissionsRegistry.addPermissions(skeinPermissions);
        services.httpRouter.use(createRouter(new People(settings, services), services.httpAuth));
        if (!settings.notifications) return;

        const fleet = new Fleet(settings, services.logger);
        const store = await openStore(services.database);
        await services.scheduler.scheduleTask({
          id: 'notify',
          // At the first start the catalog must read its groups, or a notification finds nobody.
          initialDelay: { seconds: 15 },
          frequency: { seconds: 5 },
          timeout: { minutes: 5 },
          fn: () => notify(fleet, settings, store, services.notifications),
        });
      },
    });
  },
});
