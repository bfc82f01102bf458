import { useRouteRef } from '@backstage/core-plugin-api';
import { Link, Text } from '@backstage/ui';
import type { PolicyDetail } from '@skein/backstage-plugin-common';
import { useRead } from '../api/hooks';
import { withNames } from '../parts/format';
import { Section } from '../parts/layout';
import { Version } from '../plan/Version';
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
        <NewestVersion detail={detail} />
      </Section>
      <Bottleneck policy={policy} />
    </>
  );
}

function NewestVersion({
  detail: { row, next, pending, rejection, approvedBy },
}: {
  detail: PolicyDetail;
}): JSX.Element | null {
  const root = useRouteRef(rootRouteRef)();
  if (pending)
    return (
      <>
        <Version version={pending} />
        <Link href={`${root}/approvals/${encodeURIComponent(row.name)}`}>Review version {pending.generation}</Link>
      </>
    );
  if (rejection) {
    const isNextStep = next?.kind === 'inspect' && !next.migration;
    return isNextStep ? null : <Text as="p">{withNames(rejection)}</Text>;
  }
  const approvers = approvedBy?.map(({ by }) => withNames(by)).join(', ');
  return (
    <Text as="p" color="secondary">
      Version {row.generation} is in force{approvers && `, approved by ${approvers}`}.
    </Text>
  );
}
