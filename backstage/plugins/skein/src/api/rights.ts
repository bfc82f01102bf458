import { usePermission } from '@backstage/plugin-permission-react';
import {
  type MigrationDetail,
  type OfferedAction,
  type Role,
  skeinApplyPermission,
  skeinApprovePermission,
  skeinOperatePermission,
  type Verb,
  type WhoAmI,
} from '@skein/backstage-plugin-common';
import { useRead } from './hooks';

export function isDecision(action: Verb): boolean {
  return action === 'approve' || action === 'reject';
}

export type Rights = {
  /** Without a team: in any team. */
  may(action: Verb, team?: string): boolean;
  mayApply: boolean;
  seesRows(team: string): boolean;
};

/** Which buttons to offer. The backend and Skein decide for themselves. */
export function useRights(): Rights {
  const grants = useRead<WhoAmI>('/whoami').value?.grants ?? [];
  const applies = usePermission({ permission: skeinApplyPermission }).allowed;
  const approves = usePermission({ permission: skeinApprovePermission }).allowed;
  const operates = usePermission({ permission: skeinOperatePermission }).allowed;
  const has = (role: Role, team?: string): boolean =>
    grants.some(({ roles, teams }) => roles.includes(role) && (!team || !teams || teams.includes(team)));
  return {
    may: (action, team) => (isDecision(action) ? approves && has('approver', team) : operates && has('operator', team)),
    mayApply: applies && has('operator'),
    seesRows: team => (approves && has('approver', team)) || (operates && has('operator', team)),
  };
}

/** The actions that the node offers for a table and that this person may take, apart from the table's next step. */
export function useOffers({ row, actions, next }: MigrationDetail): OfferedAction[] {
  const rights = useRights();
  // An approver of another team may decide about a plan, and the step of an approval only links to that plan.
  return actions.filter(({ verb }) =>
    isDecision(verb) ? rights.may(verb) : verb !== next?.kind && rights.may(verb, row.team),
  );
}
