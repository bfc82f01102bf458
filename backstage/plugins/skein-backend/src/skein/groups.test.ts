import type { GroupRule } from '@skein/backstage-plugin-common';
import { grantOf, groupsWithRole } from './groups';

const rules: GroupRule[] = [
  { group: 'group:default/Platform', roles: ['operator', 'approver'], teams: null },
  { group: 'group:default/{team}-leads', roles: ['approver'], teams: null },
  { group: 'group:default/{team}', roles: ['operator'], teams: null },
];

it('applies the first rule that matches a group', () => {
  expect(grantOf(rules, 'group:default/Red-leads')).toEqual({ roles: ['approver'], teams: ['red'] });
  expect(grantOf(rules, 'group:default/platform')?.teams).toBeNull();
  expect(grantOf(rules, 'user:default/red')).toBeUndefined();
});

it('notifies only groups that may see the team', () => {
  expect(groupsWithRole(rules, 'red', 'approver')).toEqual(['group:default/red-leads']);
  expect(groupsWithRole(rules, 'red-leads', 'operator')).toEqual(['group:default/Platform']);
});
