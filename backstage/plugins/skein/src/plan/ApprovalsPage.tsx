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
import { Diff, Downstream, groupTitle, SinceApproval, TableNames } from './Diff';
import { ChangedKeys, Reasons, usePendingVersions, Version } from './Version';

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
                  {([version]) => (
                    <>
                      {version && <VersionDecision version={version} list={list} />}
                      {page.items.length > 0 && <PlansDecision page={page} list={list} />}
                      {page.items.length === 0 && !version && <Text>Nothing waits for an approval.</Text>}
                    </>
                  )}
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

/** A version is decided apart from the plans, which are those of the version in force. */
function VersionDecision({ version, list }: { version: PendingVersion; list: string }): JSX.Element {
  const navigate = useNavigate();
  const { policy, generation, replaces, team, refused, mayReject, diff } = version;
  const mayDecide = useRights().may('approve', team);
  const versions = [{ policy, generation }];
  return (
    <Section title={`Awaiting approval: version ${generation}`}>
      <Version version={version} />
      {refused && <Text as="p">You cannot approve this version: {sentence(withNames(refused.why))}</Text>}
      <div className={styles.wrap}>
        {mayDecide && !refused && (
          <Ask
            isPrimary
            verb={`Approve version ${generation}`}
            path="/decisions"
            body={{ approve: true, versions }}
            onDone={() => navigate(list)}
          >
            <Text as="p">
              The version takes effect once it has all its approvals. Published tables then take its rules, and new
              plans need an approval of their own.
            </Text>
            <ChangedKeys diff={diff} />
          </Ask>
        )}
        {mayDecide && mayReject && (
          <Ask
            destructive
            verb={`Reject version ${generation}`}
            path="/decisions"
            body={{ approve: false, versions }}
            onDone={() => navigate(list)}
          >
            <Text as="p">All tables continue under version {replaces}.</Text>
          </Ask>
        )}
      </div>
    </Section>
  );
}

function PlansDecision({ page: { items, total }, list }: { page: Page<ApprovalRow>; list: string }): JSX.Element {
  const navigate = useNavigate();
  // The node says who may approve each plan: that can be the team that protects its source.
  const mayDecide = useRights().may('approve');
  const rows = items.filter(({ refused, diff }) => diff && !refused).map(({ row }) => row);
  const refusal = items.find(({ refused }) => refused)?.refused;
  return (
    <Section title={`Awaiting approval: ${counted(total, 'plan')}`}>
      <Text as="p">
        Submitted by {withNames(items[0].submittedBy)}. Open a table to see its notes and SQL, or to reject its plan.
        {total > items.length && ` This page has the first ${number(items.length)} plans.`}
      </Text>
      <Reasons reasons={items[0].reasons} />
      {refusal && (
        <Text as="p">
          You cannot approve {counted(items.length - rows.length, 'plan')}: {sentence(withNames(refusal.why))}
        </Text>
      )}
      <div className={styles.wrap}>
        {mayDecide && rows.length > 0 && (
          <Ask
            isPrimary
            verb={`Approve ${counted(rows.length, 'plan')}`}
            path="/decisions"
            body={{ approve: true, items: rows.map(({ id, plan }) => ({ migration: id, plan })) }}
            onDone={() => navigate(list)}
          >
            <Text as="p">Once a plan has all its approvals, Skein runs it and checks the result.</Text>
            <TableNames names={rows.map(({ dataset }) => dataset)} />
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
      ? [`The ${row.follow ? 'next round' : 'plan'} of ${row.dataset} needs an approval: ${row.question}.`]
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
      <Downstream tables={approvals.flatMap(({ downstream = [] }) => downstream)} />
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
