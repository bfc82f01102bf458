import { useRouteRef } from '@backstage/core-plugin-api';
import { Alert, Container, Header, Link, Text } from '@backstage/ui';
import { type ApprovalRow, counted, groupByDiff, type Page, withQuery } from '@skein/backstage-plugin-common';
import { useNavigate, useParams } from 'react-router-dom';
import { useRead } from '../api/hooks';
import { useRights } from '../api/rights';
import { Ask } from '../lifecycle/Confirm';
import { DueBeforeCopy } from '../lifecycle/Readiness';
import { bytes, number, sentence, withNames } from '../parts/format';
import { Disclosure, Section, Stack } from '../parts/layout';
import { Await, Warnings } from '../parts/problems';
import { SampleRows } from '../parts/SampleRows';
import { rootRouteRef } from '../routes';
import { Diff, groupTitle, SinceApproval, TableNames } from './Diff';

/** The waiting plans of a policy. The page is not live, so that a person approves exactly the plans that they have read. */
export function ApprovalsPage(): JSX.Element {
  const { policy = '' } = useParams();
  const list = withQuery(useRouteRef(rootRouteRef)(), { policy });
  const loaded = useRead<Page<ApprovalRow>>(withQuery('/approvals', { policy, limit: 1000 }));
  return (
    <>
      <Header title={`Plans of ${policy}`} tags={[{ label: 'Tables of the policy', href: list }]} />
      <Container>
        <Stack>
          <Await loaded={loaded}>
            {page => (
              <>
                {page.items.length === 0 ? (
                  <Text>No plan waits for an approval.</Text>
                ) : (
                  <Decision page={page} list={list} />
                )}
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

function Decision({ page: { items, total }, list }: { page: Page<ApprovalRow>; list: string }): JSX.Element {
  const navigate = useNavigate();
  const [{ team, submittedBy }] = items;
  const mayApprove = useRights().may('approve', team);
  const rows = items.filter(({ refused, diff }) => diff && !refused).map(({ row }) => row);
  const refusal = items.find(({ refused }) => refused)?.refused;
  return (
    <Section title={`${counted(total, 'plan waits', 'plans wait')} for an approval`}>
      <Text as="p">
        Submitted by {withNames(submittedBy)}. Open a table to see its notes and SQL, or to reject its plan.
        {total > items.length && ` This page has the first ${number(items.length)} plans.`}
      </Text>
      {refusal && (
        <Text as="p">
          You cannot approve {counted(items.length - rows.length, 'plan')}: {sentence(withNames(refusal.why))}
        </Text>
      )}
      {mayApprove && rows.length > 0 && (
        <div>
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
        </div>
      )}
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
    ...(row.follow?.question ? [`The next round of ${row.dataset} needs an approval: ${row.follow.question}.`] : []),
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
