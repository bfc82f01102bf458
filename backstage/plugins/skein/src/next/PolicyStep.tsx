import { useRouteRef } from '@backstage/core-plugin-api';
import { Alert, Link, Text } from '@backstage/ui';
import type { PolicyDetail } from '@skein/backstage-plugin-common';
import { useRead } from '../api/hooks';
import { withNames } from '../parts/format';
import { Disclosure, Section } from '../parts/layout';
import { Version } from '../plan/Version';
import { VersionHistory } from '../plan/VersionHistory';
import { ChangeLink } from '../policy/ChangeLink';
import { Repositories } from '../policy/Repositories';
import { Bottleneck } from '../programme/Bottleneck';
import { rootRouteRef } from '../routes';
import { NextStepBox } from './NextStepBox';

/** Heads the list of a policy's tables, which also reports any failure to reach Skein. */
export function PolicyStep({ policy }: { policy: string }): JSX.Element | null {
  const detail = useRead<PolicyDetail>(`/policies/${encodeURIComponent(policy)}`, { live: true }).value;
  if (!detail) return null;
  return (
    <>
      <Section title={`Policy ${policy}`}>
        {detail.next && <NextStepBox step={detail.next} team={detail.row.owner} />}
        {detail.rejection && <Alert icon status="warning" title={withNames(detail.rejection)} />}
        <NewestVersion detail={detail} />
        <ChangeLink policy={detail.row} />
        <Repositories policy={policy} />
        <Disclosure title="All versions">
          <VersionHistory versions={detail.generations} />
        </Disclosure>
      </Section>
      <Bottleneck policy={policy} />
    </>
  );
}

function NewestVersion({ detail }: { detail: PolicyDetail }): JSX.Element | null {
  const { row, pending, generations, approvedBy } = detail;
  const root = useRouteRef(rootRouteRef)();
  if (pending)
    return (
      <>
        <Version version={pending} />
        <Link href={`${root}/approvals/${encodeURIComponent(row.name)}`}>Review version {pending.generation}</Link>
      </>
    );
  const inForce = generations.find(({ isInForce }) => isInForce)?.generation ?? row.generation;
  const approvers = approvedBy?.map(({ by }) => withNames(by)).join(', ');
  return (
    <Text as="p" color="secondary">
      Version {inForce} is in force{approvers && `, approved by ${approvers}`}.
    </Text>
  );
}
