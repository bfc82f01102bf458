import { Text } from '@backstage/ui';
import { counted, type OverTime, type Summary } from '@skein/backstage-plugin-common';
import { Chart, Legend } from '../parts/Chart';
import { bytes, duration, number, time } from '../parts/format';
import { Detail, Facts, Rows } from '../parts/layout';
import { PhaseCounts, PHASES } from '../parts/phases';
import { rowsOf } from './totals';

/** From the bottom of a bar to its top. */
const ENDS = [
  { key: 'committed', ...PHASES.committed },
  { key: 'rolledBack', ...PHASES.rolled_back },
  { key: 'failed', ...PHASES.quarantined },
] as const;

export function Outcomes({ summary: { verdict, totals, overTime, failures } }: { summary: Summary }): JSX.Element {
  if (Object.keys(totals.phases).length === 0) return <Text as="p">No migration ended or ran in this period.</Text>;
  const { medianSeconds, longestSeconds, totalSeconds } = totals.durations;
  return (
    <>
      <Text as="p" weight="bold">
        {verdict}
      </Text>
      <PhaseCounts counts={totals.phases} />
      <Facts
        facts={{
          Rows: <Figure value={rowsOf(totals)} detail={totals.lake?.note ?? 'in these tables now'} />,
          'Rows of first copies': (
            <Figure
              value={number(totals.rowsWritten)}
              detail={`${number(totals.rowsRead)} read, ${number(totals.rowsRemoved)} removed by rules`}
            />
          ),
          'Size of first copies': (
            <Figure
              value={bytes(totals.bytesWritten)}
              detail={`from ${bytes(totals.bytesRead)}, in ${counted(totals.files, 'file')}`}
            />
          ),
          'Median time of a table': totals.proven > 0 && (
            <Figure
              value={duration(medianSeconds * 1000)}
              detail={`longest ${duration(longestSeconds * 1000)}, together ${duration(totalSeconds * 1000)}`}
            />
          ),
          'Differences found': <Figure value={number(totals.differences)} detail="a difference stops its migration" />,
        }}
      />
      {overTime.steps.length > 1 && <EndsOverTime {...overTime} />}
      {failures.length > 0 && (
        <Rows
          title="Causes of failures"
          heads={['Error', 'Tables']}
          rows={failures.map(({ code, migrations }) => [
            code ?? 'No longer known, because the table has left quarantine',
            number(migrations),
          ])}
        />
      )}
    </>
  );
}

function Figure({ value, detail }: { value: string; detail: string }): JSX.Element {
  return (
    <>
      <strong>{value}</strong>
      <Detail>{detail}</Detail>
    </>
  );
}

function EndsOverTime({ steps, stepSeconds }: OverTime): JSX.Element {
  const height = Math.max(1, ...steps.map(step => step.committed + step.rolledBack + step.failed));
  const from = steps[0].at;
  const stepMillis = stepSeconds * 1000;
  return (
    <>
      <Text as="p" weight="bold">
        Migrations that ended, in steps of {duration(stepMillis)}
      </Text>
      <Chart
        label="Migrations that ended over time"
        width={steps.length}
        height={height}
        from={from}
        to={from + steps.length * stepMillis}
      >
        {steps.flatMap((step, x) => {
          let top = height;
          return ENDS.map(({ key, label, tone }) => {
            top -= step[key];
            return (
              <rect key={`${x} ${key}`} className={tone} x={x + 0.1} y={top} width={0.8} height={step[key]}>
                <title>{`${time(step.at)}: ${number(step[key])} ${label.toLowerCase()}`}</title>
              </rect>
            );
          });
        })}
      </Chart>
      <Legend looks={[...ENDS]} />
    </>
  );
}
