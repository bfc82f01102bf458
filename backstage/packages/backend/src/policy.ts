import { coreServices, createBackendModule } from '@backstage/backend-plugin-api';
import { AuthorizeResult, isPermission } from '@backstage/plugin-permission-common';
import type { PermissionPolicy } from '@backstage/plugin-permission-node';
import { policyExtensionPoint } from '@backstage/plugin-permission-node/alpha';
import { hideOtherTeamsMigrations } from '@skein/backstage-plugin-backend/permissions';
import { skeinApplyPermission } from '@skein/backstage-plugin-common';

/** A company's own permission policy: interns may not apply policies, whatever their team may do in Skein. */
export const policyModule = createBackendModule({
  pluginId: 'permission',
  moduleId: 'example',
  register(env) {
    env.registerInit({
      deps: {
        config: coreServices.rootConfig,
        logger: coreServices.logger,
        policies: policyExtensionPoint,
        userInfo: coreServices.userInfo,
      },
      async init({ policies, config, logger, userInfo }) {
        const own: PermissionPolicy = {
          async handle({ permission }, user) {
            if (!user || !isPermission(permission, skeinApplyPermission)) return { result: AuthorizeResult.ALLOW };
            const { ownershipEntityRefs } = await userInfo.getUserInfo(user.credentials);
            return {
              result: ownershipEntityRefs.includes('group:default/interns')
                ? AuthorizeResult.DENY
                : AuthorizeResult.ALLOW,
            };
          },
        };
        policies.setPolicy(hideOtherTeamsMigrations(own, { config, logger, userInfo }));
      },
    });
  },
});
