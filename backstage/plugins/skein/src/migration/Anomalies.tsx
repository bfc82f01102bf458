import { Text } from '@backstage/ui';
import type { Anomalies as Found, AnomalyRow, MigrationRow } from '@skein/backstage-plugin-common';
import { useRead } from '../api/hooks';
import { useRights } from '../api/rights';
import { Ask } from '../lifecycle/Confirm';
import { number, withNames } from '../parts/format';
import { Prose, Rows } from '../parts/layout';
import { Await } from '../parts/problems';

export function Anomalies({ row }: { row: MigrationRow }): JSX.Element {
  const path = `/migrations/${row.id}/anomalies`;
  const mayMark = useRights().may('resume', row.team);
  return (
    <Await loaded={useRead<Found>(path, { live: true })}>
      {({ summary, causes, more }) => (
        <>
          <Text as="p">{summary}</Text>
          {causes.map(({ cause, findings }) => (
            <Rows
              key={cause}
              title={cause.replaceAll('`', '')}
              heads={['Partitions around it', 'Finding', 'State', ...(mayMark ? ['Action'] : [])]}
              rows={findings.map(finding => [
                <Chart signal={finding.signal} />,
                <Prose>{finding.sentence}</Prose>,
                stateOf(finding),
                ...(mayMark ? [<Mark path={path} finding={finding} />] : []),
              ])}
            />
          ))}
          {more > 0 && <Text color="secondary">And {number(more)} more findings.</Text>}
        </>
      )}
    </Await>
  );
}

function stateOf({ holds, expectedBy }: AnomalyRow): string {
  if (expectedBy) return `Expected by ${withNames(expectedBy)}`;
  return holds ? 'Held' : 'Published';
}

function Mark({ path, finding }: { path: string; finding: AnomalyRow }): JSX.Element {
  const expected = !finding.expectedBy;
  return (
    <Ask
      verb={expected ? 'Mark as expected' : 'Raise again'}
      path={path}
      body={{ partitions: [finding.partition], expected }}
    >
      <Text as="p">
        {expected
          ? `The pattern of ${finding.partition} is not raised again. The table is published once no finding holds it.`
          : `The pattern of ${finding.partition} is a finding again.`}
      </Text>
    </Ask>
  );
}

function Chart({ signal: { chart, at } }: Pick<AnomalyRow, 'signal'>): JSX.Element {
  const figures = chart.filter((figure): figure is number => figure !== null);
  const [low, high] = [Math.min(...figures), Math.max(...figures)];
  const height = (figure: number): number => 4 + (36 * (figure - low)) / (high - low || 1);
  return (
    <svg role="img" aria-label="The figure in the partitions around it" width={chart.length * 5} height={40}>
      {chart.map(
        (figure, position) =>
          figure !== null && (
            <rect
              key={position}
              x={position * 5}
              y={40 - height(figure)}
              width={4}
              height={height(figure)}
              fill={position === at ? 'var(--bui-fg-negative)' : 'var(--bui-fg-secondary)'}
            />
          ),
      )}
    </svg>
  );
}
