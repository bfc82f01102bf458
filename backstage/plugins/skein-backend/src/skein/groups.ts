// Skein's rules for groups, applied as its nodes apply them: the first rule that matches a group counts.
import type { Rights, GroupRule, Role } from '@skein/backstage-plugin-common';
import type { Fleet } from './Fleet';

const TEAM = '{team}';

export async function readRules(fleet: Fleet, portal: string): Promise<GroupRule[]> {
  const portals = await fleet.read<{ name: string; groups: GroupRule[] }[]>('/v1/portals');
  const found = portals.find(({ name }) => name === portal);
  if (!found) {
    throw new Error(
      `Skein lists no portal "${portal}". Add it to the nodes' section portals, and use a skein.token for all teams.`,
    );
  }
  return found.groups;
}

export function grantOf(rules: GroupRule[], group: string): Rights | undefined {
  const name = group.toLowerCase();
  for (const rule of rules) {
    const [before, after] = rule.group.toLowerCase().split(TEAM);
    if (after === undefined) {
      if (name === before) return rule;
    } else if (name.length > before.length + after.length && name.startsWith(before) && name.endsWith(after)) {
      return { roles: rule.roles, teams: [name.slice(before.length, name.length - after.length)] };
    }
  }
  return undefined;
}

/** The team's own groups with a role. Where no rule gives it any, the groups that have the role for all teams. */
export function groupsWithRole(rules: GroupRule[], team: string, role: Role): string[] {
  const candidates = [...new Set(rules.map(({ group }) => group.replace(TEAM, team)))];
  const withRole = candidates.filter(group => grantOf(rules, group)?.roles.includes(role));
  const own = withRole.filter(group => grantOf(rules, group)?.teams?.includes(team));
  return own.length > 0 ? own : withRole.filter(group => !grantOf(rules, group)?.teams);
}
