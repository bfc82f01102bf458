import { useRouteRef } from '@backstage/core-plugin-api';
import { Link } from '@backstage/ui';
import type { PolicyRow } from '@skein/backstage-plugin-common';
import { useRights } from '../api/rights';
import { rootRouteRef } from '../routes';

export function ChangeLink({ policy }: { policy: PolicyRow }): JSX.Element | null {
  const root = useRouteRef(rootRouteRef)();
  const rights = useRights();
  if (!rights.mayApply || !rights.may('retry', policy.owner)) return null;
  return <Link href={`${root}/policies/${encodeURIComponent(policy.name)}/change`}>Change the policy</Link>;
}
