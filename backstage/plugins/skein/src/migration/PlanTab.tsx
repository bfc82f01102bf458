import { Text } from '@backstage/ui';
import { type MigrationDetail, type MigrationRow, type PlannedDataset } from '@skein/backstage-plugin-common';
import { useRead } from '../api/hooks';
import { useRights } from '../api/rights';
import { DueBeforeCopy } from '../lifecycle/Readiness';
import { Disclosure } from '../parts/layout';
import { Await, ProblemAlert } from '../parts/problems';
import { SampleRows } from '../parts/SampleRows';
import { PlanView } from '../plan/PlanView';

export function PlanTab({ detail: { row, problem: inStatus } }: { detail: MigrationDetail }): JSX.Element {
  const loaded = useRead<PlannedDataset>(`/migrations/${row.id}/plan`);
  if (!row.plan && loaded.problem && loaded.problem.status < 500)
    return <Text color="secondary">There is no plan yet.</Text>;
  return (
    <Await loaded={loaded}>
      {({ planned, diff, downstream }) => {
        if ('ready' in planned)
          return (
            <PlanView plan={{ ...planned.ready, diff, downstream }}>
              <ForReview row={row} />
            </PlanView>
          );
        if (!('refused' in planned)) return <Text>These plugins are too old to show this plan.</Text>;
        const others = planned.refused.problems.filter(
          ({ what, why }) => what !== inStatus?.what || why !== inStatus.why,
        );
        if (others.length === 0) return <Text color="secondary">The problem above prevents a plan.</Text>;
        return others.map((problem, index) => (
          <ProblemAlert key={index} title="No plan can be made" problem={problem} />
        ));
      }}
    </Await>
  );
}

function ForReview({ row }: { row: MigrationRow }): JSX.Element {
  const seesRows = useRights().seesRows(row.team);
  const isWaiting = row.condition === 'approval';
  return (
    <>
      {isWaiting && row.stage === 'planned' && <DueBeforeCopy id={row.id} />}
      {seesRows && (
        <Disclosure title="Sample rows" startsOpen={isWaiting}>
          <SampleRows path={`/migrations/${row.id}/preview?rows=4`} />
        </Disclosure>
      )}
    </>
  );
}
