import type { LoggerService, RootConfigService, UserInfoService } from '@backstage/backend-plugin-api';
import {
  AuthorizeResult,
  type ConditionalPolicyDecision,
  isResourcePermission,
  type PermissionCondition,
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
import { readSettings, type Settings } from '../skein/settings';

const ENTITY = 'catalog-entity';
const TASK = 'scaffolder-task';
const READ_TASK = 'scaffolder.task.read';
const RULES_FRESH_MILLIS = 10_000;

type Services = { config: RootConfigService; logger: LoggerService; userInfo: UserInfoService };

/**
 * Narrows a policy, so that the catalog and the search show a person only the migrations that Skein shows them, and the
 * scaffolder only their own tasks, whose inputs and logs name tables. It takes nothing from those who see all teams.
 */
export function hideOtherTeamsMigrations(policy: PermissionPolicy, services: Services): PermissionPolicy {
  const settings = readSettings(services.config);
  const rules = cachedRules(settings, services.logger);
  return {
    async handle(request, user) {
      const decision = await policy.handle(request, user);
      const isEntity = isResourcePermission(request.permission, ENTITY);
      const isTask = settings.privateTasks && request.permission.name === READ_TASK;
      if (!(isEntity || isTask) || decision.result === AuthorizeResult.DENY) return decision;

      const reads = (await policy.handle({ permission: skeinReadPermission }, user)).result === AuthorizeResult.ALLOW;
      const person = user && (await services.userInfo.getUserInfo(user.credentials));
      const groups = person && reads ? person.ownershipEntityRefs : [];
      const grants = groups.flatMap(group => grantOf(rules(), group) ?? []);
      if (grants.some(({ teams }) => !teams)) return decision;

      const visible = isTask ? tasksOf(person?.userEntityRef) : entitiesOf(grants.flatMap(({ teams }) => teams ?? []));
      return decision.result === AuthorizeResult.CONDITIONAL
        ? { ...visible, conditions: { allOf: [decision.conditions, visible.conditions] } }
        : visible;
    },
  };
}

/** The scaffolder's only rule for tasks is by creator, so this cannot spare the tasks of other templates. */
function tasksOf(creator?: string): ConditionalPolicyDecision {
  return {
    result: AuthorizeResult.CONDITIONAL,
    pluginId: 'scaffolder',
    resourceType: TASK,
    conditions: { resourceType: TASK, rule: 'IS_TASK_OWNER', params: { createdBy: creator ? [creator] : [] } },
  };
}

function entitiesOf(teams: string[]): ConditionalPolicyDecision {
  return {
    result: AuthorizeResult.CONDITIONAL,
    pluginId: 'catalog',
    resourceType: ENTITY,
    conditions: {
      anyOf: [
        { not: hasAnnotation({ annotation: MIGRATION_ANNOTATION }) },
        ...[...new Set(teams)].map(value => hasAnnotation({ annotation: TEAM_ANNOTATION, value })),
      ],
    },
  };
}

function hasAnnotation(params: { annotation: string; value?: string }): PermissionCondition {
  return { resourceType: ENTITY, rule: 'HAS_ANNOTATION', params };
}

/** No request to the catalog waits for Skein. The last rules hold while it is away; before the first, nothing is shown. */
function cachedRules(settings: Settings, logger: LoggerService): () => GroupRule[] {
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
