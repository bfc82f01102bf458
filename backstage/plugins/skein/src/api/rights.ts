import { usePermission } from '@backstage/plugin-permission-react';
import {
  type PortalAction,
  type Role,
  skeinApplyPermission,
  skeinApprovePermission,
  skeinOperatePermission,
  type WhoAmI,
} from '@skein/backstage-plugin-common';
import { useRead } from './hooks';

export function isDecision(action: PortalAction): boolean {
  return action === 'approve' || action === 'reject';
}

export type Rights = {
  /** Without a team: in any team. */
  may(action: PortalAction, team?: string): boolean;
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
