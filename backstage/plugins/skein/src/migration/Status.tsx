import { useRouteRef } from '@backstage/core-plugin-api';
import { Alert, Link, Text } from '@backstage/ui';
import { type MigrationDetail, type Problem, withQuery } from '@skein/backstage-plugin-common';
import { bytes, duration, number, rowsNow, time, withNames } from '../parts/format';
import { Facts, Prose } from '../parts/layout';
import { PhaseLabel, Progress } from '../parts/phases';
import { ProblemAlert, Warnings } from '../parts/problems';
import styles from '../parts/styles.module.css';
import { rootRouteRef } from '../routes';
import { Actions } from './Actions';
import { LifeSteps } from './LifeSteps';
import { Losses } from './Losses';

const FIX_IS_READY = "Review the agent's fix, which changes the policy and leaves the source as it is";

/** The problems of the table and of its last task, each once. */
function problemsOf({ row, problem, next }: MigrationDetail): Problem[] {
  const main = problem ?? row.follow?.problem;
  const ofTask = row.follow?.taskProblem;
  const problems: Problem[] = [];
  if (main) problems.push(next?.kind === 'reviewFix' ? { ...main, next: FIX_IS_READY } : main);
  if (ofTask && (ofTask.code !== main?.code || ofTask.why !== main.why)) problems.push(ofTask);
  return problems;
}

export function Status({ detail }: { detail: MigrationDetail }): JSX.Element {
  const root = useRouteRef(rootRouteRef)();
  const { row, standing, pace, emptyUntil } = detail;
  return (
    <>
      <Warnings warnings={row.warnings} />
      <div className={styles.wrap} role="status" aria-label="Phase">
        <PhaseLabel phase={row.phase} stage={row.stage} condition={row.condition} />
        <Text color="secondary">
          <Prose>{standing}</Prose>
        </Text>
      </div>
      {!row.compares && <LifeSteps detail={detail} />}
      {problemsOf(detail).map((problem, index) => (
        <ProblemAlert key={index} problem={problem} />
      ))}
      {detail.rejection && <Alert icon status="warning" title={withNames(detail.rejection)} />}
      <Losses detail={detail} />
      {row.follow?.question && (
        <Alert icon status="warning" title={`The next round needs an approval: ${row.follow.question}.`} />
      )}
      {emptyUntil && (
        <Alert
          icon
          status="warning"
          title={`Until ${time(emptyUntil)}, readers find an empty table under the name ${row.target}.`}
        />
      )}
      <Actions detail={detail} />
      <Facts
        facts={{
          [`Source, in ${row.sourceConnection}`]: row.dataset,
          [`Target, in ${row.targetConnection}`]: row.follow?.handover?.name ?? row.target,
          Policy: <Link href={withQuery(root, { policy: row.policy })}>{row.policy}</Link>,
          'Version of the policy': row.generation,
          Team: <Link href={withQuery(root, { team: row.team })}>{row.team}</Link>,
          Window: detail.window,
          Engine: detail.engine,
          'Rows in the plan':
            row.condition === 'approval' && !row.follow && row.rowsPlanned !== null && number(row.rowsPlanned),
          Size: row.plan && bytes(row.bytes),
          Rows: row.rowsNote ? `${rowsNow(row)} (${row.rowsNote})` : rowsNow(row),
          [row.compares ? 'Comparison' : 'First copy']:
            row.rowsIn > 0 &&
            `${number(row.rowsIn)} rows read${row.compares ? '' : `, ${number(row.rowsOut)} written`}`,
          // The problem above already describes missing rows.
          Lag: !(row.follow?.missingRows && detail.problem) && row.follow?.summary,
          Rounds: row.follow && number(row.follow.rounds),
          Verified: row.follow?.verified && `${time(row.follow.verified.atMillis)}: ${row.follow.verified.summary}`,
          'Under way': row.follow?.task,
          Progress: row.batches > 0 && <Progress row={row} />,
          'Time left': pace && `about ${duration(pace.remainingSeconds * 1000)}`,
        }}
      />
    </>
  );
}
