import { useRouteRef } from '@backstage/core-plugin-api';
import { Alert, Link, Text } from '@backstage/ui';
import { type MigrationDetail, type Phase, withQuery } from '@skein/backstage-plugin-common';
import { bytes, duration, number, time } from '../parts/format';
import { Facts } from '../parts/layout';
import { lookOf, PhaseLabel, Progress } from '../parts/phases';
import { ProblemAlert, Warnings } from '../parts/problems';
import styles from '../parts/styles.module.css';
import { rootRouteRef } from '../routes';

const STEPS: [string, Phase[]][] = [
  ['Plan', ['queued', 'preparation']],
  ['Approve', ['approval']],
  ['Copy', ['ready', 'execution']],
  ['Validate', ['validation']],
  ['Publish', ['commit']],
];

export function Status({ detail }: { detail: MigrationDetail }): JSX.Element {
  const root = useRouteRef(rootRouteRef)();
  const { row, waitsFor, pace, problem, emptyUntil } = detail;
  return (
    <>
      <Warnings warnings={row.warnings} />
      <div className={styles.wrap} role="status" aria-label="Phase">
        <PhaseLabel phase={row.phase} stage={row.stage} lacksRows={Boolean(row.follow?.missingRows)} />
        {waitsFor && <Text color="secondary">Waits for {waitsFor}</Text>}
      </div>
      {!row.compares && <Steps detail={detail} />}
      <Facts
        facts={{
          [`Source, in ${row.sourceConnection}`]: row.dataset,
          [`Target, in ${row.targetConnection}`]: row.follow?.handover?.name ?? row.target,
          Policy: <Link href={withQuery(root, { policy: row.policy })}>{row.policy}</Link>,
          Team: <Link href={withQuery(root, { team: row.team })}>{row.team}</Link>,
          Engine: detail.engine,
          Size: row.plan && bytes(row.bytes),
          Rows: row.rowsIn > 0 && `${number(row.rowsIn)} read, ${number(row.rowsOut)} written`,
          Lag: row.follow?.summary,
          Rounds: row.follow && `${number(row.follow.rounds)}; the table has ${number(row.follow.rows)} rows`,
          Verified: row.follow?.verified && `${time(row.follow.verified.atMillis)}: ${row.follow.verified.summary}`,
          'Under way': row.follow?.task,
          Progress: row.batches > 0 && <Progress row={row} />,
          'Time left': row.phase === 'execution' && pace && `about ${duration(pace.remainingSeconds * 1000)}`,
        }}
      />
      {problem && <ProblemAlert problem={problem} />}
      {row.follow?.problem && !problem && <ProblemAlert problem={row.follow.problem} />}
      {row.follow?.taskProblem && <ProblemAlert problem={row.follow.taskProblem} />}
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
    </>
  );
}

function Steps({ detail: { row, spans } }: { detail: MigrationDetail }): JSX.Element {
  const ofRun = spans.filter(({ run }) => run === row.run);
  const stepOf = (phase: Phase): number => STEPS.findIndex(([, phases]) => phases.includes(phase));
  const reached =
    row.phase === 'committed'
      ? STEPS.length
      : Math.max(0, stepOf(row.from ?? row.phase), ...ofRun.map(({ phase }) => stepOf(phase)));
  return (
    <ol className={`${styles.fields} ${styles.steps}`} aria-label="Steps">
      {STEPS.map(([name, phases], index) => {
        const own = ofRun.filter(({ phase }) => phases.includes(phase));
        const millis = own.reduce((sum, { from, to }) => sum + (to ?? Date.now()) - from, 0);
        let look: { tone?: string; label: string } = { label: 'Not begun' };
        if (index < reached)
          look = { tone: styles.done, label: own.length > 0 ? `Done in ${duration(millis)}` : 'Passed' };
        if (index === reached) look = lookOf(row.phase);
        return (
          <li key={name} className={look.tone} aria-current={index === reached ? 'step' : undefined}>
            <Text as="div" weight="bold">
              {name}
            </Text>
            <Text variant="body-small" color="secondary">
              {look.label}
            </Text>
          </li>
        );
      })}
    </ol>
  );
}
