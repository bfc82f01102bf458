import { coreServices, createBackendModule } from '@backstage/backend-plugin-api';
import { scaffolderActionsExtensionPoint } from '@backstage/plugin-scaffolder-node';
import { People } from '../skein/People';
import { readSettings } from '../skein/settings';
import { addActions } from './actions';

/** The actions `skein:plan` and `skein:apply`. They act as the person who runs the template. */
export default createBackendModule({
  pluginId: 'scaffolder',
  moduleId: 'skein',
  register(env) {
    env.registerInit({
      deps: {
        actions: scaffolderActionsExtensionPoint,
        config: coreServices.rootConfig,
        logger: coreServices.logger,
        permissions: coreServices.permissions,
        userInfo: coreServices.userInfo,
      },
      async init({ actions, config, ...services }) {
        const settings = readSettings(config);
        addActions(actions, new People(settings, services), settings.pagePath);
      },
    });
  },
});
