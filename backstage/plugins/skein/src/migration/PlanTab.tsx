import { Text } from '@backstage/ui';
import type { MigrationRow, PlannedDataset } from '@skein/backstage-plugin-common';
import { useRead } from '../api/hooks';
import { PlanView } from '../parts/PlanView';
import { Await, ProblemAlert } from '../parts/problems';

export function PlanTab({ row }: { row: MigrationRow }): JSX.Element {
  const loaded = useRead<PlannedDataset>(`/migrations/${row.id}/plan`);
  if (!row.plan && loaded.problem && loaded.problem.status < 500)
    return <Text color="secondary">There is no plan yet.</Text>;
  return (
    <Await loaded={loaded}>
      {({ planned }) => {
        if ('ready' in planned) return <PlanView plan={planned.ready} />;
        if (!('refused' in planned)) return <Text>These plugins are too old to show this plan.</Text>;
        return planned.refused.problems.map((problem, index) => (
          <ProblemAlert key={index} title="No plan can be made" problem={problem} />
        ));
      }}
    </Await>
  );
}
