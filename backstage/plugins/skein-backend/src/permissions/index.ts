import { coreServices, createBackendModule } from '@backstage/backend-plugin-api';
import { AuthorizeResult } from '@backstage/plugin-permission-common';
import { policyExtensionPoint } from '@backstage/plugin-permission-node/alpha';
import { hideOtherTeamsMigrations } from './policy';

export { hideOtherTeamsMigrations };

/** Takes the place of the allow-all policy: it allows everything except other teams' migrations and other people's tasks. */
export default createBackendModule({
  pluginId: 'permission',
  moduleId: 'skein',
  register(env) {
    env.registerInit({
      deps: {
        config: coreServices.rootConfig,
        logger: coreServices.logger,
        policy: policyExtensionPoint,
        userInfo: coreServices.userInfo,
      },
      async init({ policy, ...services }) {
        policy.setPolicy(
          hideOtherTeamsMigrations({ handle: async () => ({ result: AuthorizeResult.ALLOW }) }, services),
        );
      },
    });
  },
});
