import { useRouteRef } from '@backstage/core-plugin-api';
import { Alert, Container, Header, Link, Text } from '@backstage/ui';
import {
  type ApprovalRow,
  counted,
  groupByDiff,
  type Page,
  type PendingVersion,
  withQuery,
} from '@skein/backstage-plugin-common';
import { useNavigate, useParams } from 'react-router-dom';
import { useRead } from '../api/hooks';
import { useRights } from '../api/rights';
import { Ask } from '../lifecycle/Confirm';
import { DueBeforeCopy } from '../lifecycle/Readiness';
import { bytes, number, sentence, withNames } from '../parts/format';
import { Disclosure, Section, Stack } from '../parts/layout';
import { Await, Warnings } from '../parts/problems';
import { SampleRows } from '../parts/SampleRows';
import styles from '../parts/styles.module.css';
import { rootRouteRef } from '../routes';
import { Diff, groupTitle, SinceApproval, TableNames } from './Diff';
import { ChangedKeys, usePendingVersions, Version } from './Version';

/** A policy's pending version and waiting plans. The page is not live, so that a person approves what they have read. */
export function ApprovalsPage(): JSX.Element {
  const { policy = '' } = useParams();
  const list = withQuery(useRouteRef(rootRouteRef)(), { policy });
  const loaded = useRead<Page<ApprovalRow>>(withQuery('/approvals', { policy, limit: 1000 }));
  const versions = usePendingVersions(Boolean(loaded.value), policy);
  return (
    <>
      <Header title={`Approvals of ${policy}`} tags={[{ label: 'Tables of the policy', href: list }]} />
      <Container>
        <Stack>
          <Await loaded={loaded}>
            {page => (
              <>
                <Await loaded={versions}>
                  {([version]) =>
                    page.items.length === 0 && !version ? (
                      <Text>Nothing waits for an approval.</Text>
                    ) : (
                      <Decision page={page} version={version} list={list} />
                    )
                  }
                </Await>
                {groupByDiff(page.items).map((group, index) => (
                  <Group key={group[0].row.id} approvals={group} showsSample={index === 0} />
                ))}
              </>
            )}
          </Await>
        </Stack>
      </Container>
    </>
  );
}

/** For example "version 2 and 3 plans". */
function subjectOf(version: PendingVersion | undefined, plans: number): string {
  if (!version) return counted(plans, 'plan');
  return `version ${version.generation}${plans > 0 ? ` and ${counted(plans, 'plan')}` : ''}`;
}

function versionsOf({ policy, generation }: PendingVersion): object {
  return { versions: [{ policy, generation }] };
}

type DecisionProps = { page: Page<ApprovalRow>; version?: PendingVersion; list: string };

function Decision({ page: { items, total }, version, list }: DecisionProps): JSX.Element {
  const navigate = useNavigate();
  const mayDecide = useRights().may('approve', (version ?? items[0]).team);
  const rows = items.filter(({ refused, diff }) => diff && !refused).map(({ row }) => row);
  const refusal = items.find(({ refused }) => refused)?.refused;
  const approvable = version?.refused ? undefined : version;
  return (
    <Section title={`Awaiting approval: ${subjectOf(version, total)}`}>
      {version && <Version version={version} />}
      {version?.refused && (
        <Text as="p">You cannot approve this version: {sentence(withNames(version.refused.why))}</Text>
      )}
      {items.length > 0 && (
        <Text as="p">
          Submitted by {withNames(items[0].submittedBy)}. Open a table to see its notes and SQL, or to reject its plan.
          {total > items.length && ` This page has the first ${number(items.length)} plans.`}
        </Text>
      )}
      {refusal && (
        <Text as="p">
          You cannot approve {counted(items.length - rows.length, 'plan')}: {sentence(withNames(refusal.why))}
        </Text>
      )}
      <div className={styles.wrap}>
        {mayDecide && (approvable || rows.length > 0) && (
          <Ask
            isPrimary
            verb={`Approve ${subjectOf(approvable, rows.length)}`}
            path="/decisions"
            body={{
              approve: true,
              items: rows.map(({ id, plan }) => ({ migration: id, plan })),
              ...(approvable && versionsOf(approvable)),
            }}
            onDone={() => navigate(list)}
          >
            {approvable && (
              <>
                <Text as="p">
                  The version takes effect once it has all its approvals. Published tables then take its rules without
                  another approval.
                </Text>
                <ChangedKeys diff={approvable.diff} />
              </>
            )}
            {rows.length > 0 && (
              <>
                <Text as="p">Once a plan has all its approvals, Skein runs it and checks the result.</Text>
                <TableNames names={rows.map(({ dataset }) => dataset)} />
              </>
            )}
          </Ask>
        )}
        {mayDecide && version?.mayReject && (
          <Ask
            destructive
            verb={`Reject version ${version.generation}`}
            path="/decisions"
            body={{ approve: false, ...versionsOf(version) }}
            onDone={() => navigate(list)}
          >
            <Text as="p">Its plans are cancelled, and published tables continue under version {version.replaces}.</Text>
          </Ask>
        )}
      </div>
    </Section>
  );
}

function Group({ approvals, showsSample }: { approvals: ApprovalRow[]; showsSample: boolean }): JSX.Element {
  const root = useRouteRef(rootRouteRef)();
  const [{ diff, sinceApproval, row: first }] = approvals;
  const rows = approvals.map(({ row }) => row);
  const size = bytes(rows.reduce((sum, row) => sum + row.bytes, 0));
  const warnings = rows.flatMap(row => [
    ...(row.warnings ?? []),
    ...(row.question
      ? [`The ${row.follow ? 'next round' : 'load'} of ${row.dataset} needs an approval: ${row.question}.`]
      : []),
  ]);
  return (
    <Section title={`${groupTitle(rows.length)}, ${size}`}>
      <TableNames
        names={rows.map(({ id, dataset }) => (
          <Link href={`${root}/${id}`}>{dataset}</Link>
        ))}
      />
      <Warnings warnings={[...new Set(warnings)]} />
      {diff ? (
        <Diff diff={diff} />
      ) : (
        <Alert icon status="warning" title="The changes are not known here. Decide on each table's own page." />
      )}
      {sinceApproval && <SinceApproval diff={sinceApproval} />}
      <Disclosure title="Sample rows" startsOpen={showsSample}>
        {!first.follow && !first.compares && <DueBeforeCopy id={first.id} />}
        <Sample approval={approvals[0]} />
      </Disclosure>
    </Section>
  );
}

function Sample({ approval: { row, team } }: { approval: ApprovalRow }): JSX.Element {
  if (!useRights().seesRows(team)) return <Text>Only operators and approvers of {team} see rows.</Text>;
  return <SampleRows path={`/migrations/${row.id}/preview?rows=4`} />;
}
