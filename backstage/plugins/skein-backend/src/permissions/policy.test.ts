import type { LoggerService } from '@backstage/backend-plugin-api';
import { ConfigReader } from '@backstage/config';
import { AuthorizeResult, createPermission, type PolicyDecision } from '@backstage/plugin-permission-common';
import type { PolicyQueryUser } from '@backstage/plugin-permission-node';
import { hideOtherTeamsMigrations } from './policy';

jest.mock('../skein/Fleet', () => ({ Fleet: jest.fn() }));
jest.mock('../skein/groups', () => ({
  ...jest.requireActual('../skein/groups'),
  readRules: async () => [
    { group: 'group:default/auditors', roles: ['viewer'] },
    { group: 'group:default/{team}', roles: ['operator'] },
  ],
}));

const ALLOW = { result: AuthorizeResult.ALLOW } as const;
const DENY = { result: AuthorizeResult.DENY } as const;
const OLGA = 'user:default/olga';
const resourceType = 'scaffolder-task';
const readTask = createPermission({ name: 'scaffolder.task.read', attributes: { action: 'read' }, resourceType });

const tasksOf = (...createdBy: string[]) => ({
  result: AuthorizeResult.CONDITIONAL,
  pluginId: 'scaffolder',
  resourceType,
  conditions: { resourceType, rule: 'IS_TASK_OWNER', params: { createdBy } },
});

/** `tasks` and `others` are the decisions of the wrapped policy. */
type Case = {
  group?: string;
  tasks?: PolicyDecision;
  others?: PolicyDecision;
  privateTasks?: boolean;
  anonymous?: boolean;
};

function decide({ group = 'podcasts', tasks = ALLOW, others = ALLOW, privateTasks, anonymous }: Case) {
  const policy = hideOtherTeamsMigrations(
    { handle: async ({ permission }) => (permission === readTask ? tasks : others) },
    {
      config: new ConfigReader({
        skein: { nodes: ['https://node.test'], token: 't', signingSecret: 's', privateTasks },
      }),
      logger: {} as LoggerService,
      userInfo: { getUserInfo: async () => ({ userEntityRef: OLGA, ownershipEntityRefs: [`group:default/${group}`] }) },
    },
  );
  return policy.handle({ permission: readTask }, anonymous ? undefined : ({} as PolicyQueryUser));
}

describe('reading scaffolder tasks', () => {
  const paul = tasksOf('user:default/paul');
  it.each<[string, Case, PolicyDecision]>([
    ['is limited to their creator', {}, tasksOf(OLGA)],
    ['finds none without a person', { anonymous: true }, tasksOf()],
    ['is open to those who see all teams', { group: 'auditors' }, ALLOW],
    ['is limited if the portal hides Skein from them', { group: 'auditors', others: DENY }, tasksOf(OLGA)],
    ['stays denied', { tasks: DENY }, DENY],
    [
      'keeps the conditions of the policy',
      { tasks: paul },
      { ...paul, conditions: { allOf: [paul.conditions, tasksOf(OLGA).conditions] } },
    ],
    ['is left to the policy by privateTasks: false', { privateTasks: false }, ALLOW],
  ])('%s', async (_, given, expected) => {
    expect(await decide(given)).toEqual(expected);
  });
});
