import type { LoggerService, RootConfigService, UserInfoService } from '@backstage/backend-plugin-api';
import {
  AuthorizeResult,
  isResourcePermission,
  type PermissionCondition,
  type PermissionCriteria,
} from '@backstage/plugin-permission-common';
import type { PermissionPolicy } from '@backstage/plugin-permission-node';
import {
  type GroupRule,
  MIGRATION_ANNOTATION,
  skeinReadPermission,
  TEAM_ANNOTATION,
} from '@skein/backstage-plugin-common';
import { Fleet } from '../skein/Fleet';
import { grantOf, readRules } from '../skein/groups';
import { readSettings } from '../skein/settings';

const RESOURCE_TYPE = 'catalog-entity';
const RULES_FRESH_MILLIS = 10_000;

type Services = { config: RootConfigService; logger: LoggerService; userInfo: UserInfoService };

/** Narrows a policy, so that the catalog and the search show a person only the migrations that Skein shows them. */
export function hideOtherTeamsMigrations(policy: PermissionPolicy, services: Services): PermissionPolicy {
  const rules = cachedRules(services);
  return {
    async handle(request, user) {
      const decision = await policy.handle(request, user);
      if (!isResourcePermission(request.permission, RESOURCE_TYPE) || decision.result === AuthorizeResult.DENY)
        return decision;

      const reads = (await policy.handle({ permission: skeinReadPermission }, user)).result === AuthorizeResult.ALLOW;
      const groups = user && reads ? (await services.userInfo.getUserInfo(user.credentials)).ownershipEntityRefs : [];
      const grants = groups.flatMap(group => grantOf(rules(), group) ?? []);
      if (grants.some(({ teams }) => !teams)) return decision;

      const teams = [...new Set(grants.flatMap(grant => grant.teams ?? []))];
      const visible: PermissionCriteria<PermissionCondition> = {
        anyOf: [
          { not: hasAnnotation({ annotation: MIGRATION_ANNOTATION }) },
          ...teams.map(value => hasAnnotation({ annotation: TEAM_ANNOTATION, value })),
        ],
      };
      return {
        result: AuthorizeResult.CONDITIONAL,
        pluginId: 'catalog',
        resourceType: RESOURCE_TYPE,
        conditions:
          decision.result === AuthorizeResult.CONDITIONAL ? { allOf: [decision.conditions, visible] } : visible,
      };
    },
  };
}

function hasAnnotation(params: { annotation: string; value?: string }): PermissionCondition {
  return { resourceType: RESOURCE_TYPE, rule: 'HAS_ANNOTATION', params };
}

/** No request to the catalog waits for Skein. The last rules hold while it is away; before the first, nothing is shown. */
function cachedRules({ config, logger }: Services): () => GroupRule[] {
  const settings = readSettings(config);
  const fleet = new Fleet(settings, logger);
  let rules: GroupRule[] = [];
  const refresh = async (): Promise<void> => {
    try {
      rules = await readRules(fleet, settings.portal);
    } catch (error) {
      logger.warn(`The roles of groups cannot be read from Skein: ${error}`);
    }
    setTimeout(refresh, RULES_FRESH_MILLIS).unref();
  };
  void refresh();
  return () => rules;
}
