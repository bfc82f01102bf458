// A report's tables: by policy, by table and by stage.
import { Button, Link, SearchField, Text } from '@backstage/ui';
import {
  counted,
  type DatasetLine,
  type Milestones,
  type Programme,
  type Summary,
  type TableStage,
} from '@skein/backstage-plugin-common';
import { type ReactNode, useState } from 'react';
import { Legend } from '../parts/Chart';
import { bytes, duration, number, time, withNames } from '../parts/format';
import { Detail, Rows, Section } from '../parts/layout';
import { lookOf, PhaseLabel, STAGES } from '../parts/phases';
import styles from '../parts/styles.module.css';
import { Course, DRAWN } from '../programme/Course';
import { rowsOf } from './totals';

const FIRST_LINES = 20;
const MORE_LINES = 200;
const MILESTONES: [TableStage, keyof Milestones][] = [
  ['planned', 'planned'],
  ['copied', 'copied'],
  ['in-step', 'inStep'],
  ['consumers-moved', 'consumersMoved'],
  ['handed-over', 'handedOver'],
  ['retired', 'retired'],
];

export function ByPolicy({
  summary,
  hrefOf,
}: {
  summary: Summary;
  hrefOf: (policy: string) => string;
}): JSX.Element | null {
  if (summary.policies.length < 2) return null;
  return (
    <Section title="By policy">
      <Rows
        title={counted(summary.policies.length, 'policy', 'policies')}
        heads={[
          'Policy',
          'Team',
          'Published',
          'Rolled back',
          'Quarantined',
          'Differences',
          'Rows',
          'Size of first copies',
          'Median time',
        ]}
        rows={summary.policies.map(({ policy, team, totals }) => [
          <Link href={hrefOf(policy)}>{policy}</Link>,
          team,
          ...[totals.published, totals.phases.rolled_back ?? 0, totals.phases.quarantined ?? 0, totals.differences].map(
            number,
          ),
          <>
            {rowsOf(totals)}
            <Detail>{totals.lake?.note}</Detail>
          </>,
          bytes(totals.bytesWritten),
          totals.proven > 0 ? duration(totals.durations.medianSeconds * 1000) : '–',
        ])}
      />
    </Section>
  );
}

export function ByTable({
  summary: { datasets, leftOut },
  root,
}: {
  summary: Summary;
  root: string;
}): JSX.Element | null {
  const [text, setText] = useState('');
  const [limit, setLimit] = useState(FIRST_LINES);
  if (datasets.length === 0) return null;
  const wanted = text.trim().toLowerCase();
  const found = datasets.filter(({ dataset, target, phase, problem }) =>
    [dataset, target, lookOf(phase).label, problem].some(value => value?.toLowerCase().includes(wanted)),
  );
  return (
    <Section title="By table">
      <SearchField aria-label="Search" placeholder="Search tables, phases and errors" value={text} onChange={setText} />
      <Rows
        title="Tables at the end of the period"
        heads={['Table', 'Phase', 'Since', 'Rows', 'First copy', 'Time', 'Approved by']}
        rows={found.slice(0, limit).map(line => cellsOf(root, line))}
      />
      {found.length > limit && (
        <div className={styles.wrap}>
          <Text color="secondary">
            {number(limit)} of {counted(found.length, 'table')}
          </Text>
          <Button variant="secondary" onPress={() => setLimit(limit + MORE_LINES)}>
            Show more
          </Button>
        </div>
      )}
      {leftOut > 0 && (
        <Text as="p">
          The totals include {counted(leftOut, 'more table')}. To list or download those, choose a team, a policy or a
          shorter period.
        </Text>
      )}
    </Section>
  );
}

function cellsOf(root: string, line: DatasetLine): ReactNode[] {
  const { dataset, target, verified, rows, rowsNote, moved, seconds } = line;
  const uncounted = rowsNote ? 'unknown' : '–';
  return [
    <>
      <Link href={`${root}/${line.migration}`}>{dataset}</Link>
      <Detail>{target !== dataset && `to ${target}`}</Detail>
      <Detail>{line.window && `(window: ${line.window})`}</Detail>
    </>,
    <>
      <PhaseLabel phase={line.phase} condition={line.missingRows ? 'missing-rows' : undefined} />
      <Detail>{line.problem}</Detail>
    </>,
    <>
      {time(line.since)}
      <Detail>{verified && `verified ${time(verified.atMillis)}: ${verified.summary}`}</Detail>
    </>,
    <>
      {typeof rows === 'number' ? number(rows) : uncounted}
      <Detail>{rowsNote}</Detail>
    </>,
    moved ? (
      <>
        {counted(moved.rowsWritten, 'row')}, {bytes(moved.bytesWritten)}
        <Detail>
          {number(moved.rowsRead)} read, {number(moved.rowsRemoved)} removed
        </Detail>
      </>
    ) : (
      '–'
    ),
    seconds === null ? '–' : duration(seconds * 1000),
    withNames(line.approvedBy ?? '–'),
  ];
}

export function ByStage({ programme }: { programme: Programme }): JSX.Element | null {
  if (programme.all.planned.tables === 0) return null;
  const groups = Object.entries({ Team: programme.teams, Wave: programme.waves })
    .filter(([, sums]) => Object.keys(sums).length > 1)
    .flatMap(([kind, sums]) => Object.entries(sums).map(([name, sum]) => ({ name: `${kind} ${name}`, sum })));
  return (
    <Section title="The whole programme">
      <Rows
        title="Stages reached by the end of the period"
        heads={['Tables', ...MILESTONES.map(([stage]) => STAGES[stage].label)]}
        rows={[{ name: 'All', sum: programme.all }, ...groups].map(({ name, sum }) => [
          name,
          ...MILESTONES.map(([, key]) => `${number(sum[key].tables)} (${bytes(sum[key].bytes)})`),
        ])}
      />
      <Course overTime={programme.overTime} />
      {programme.overTime.length > 1 && <Legend looks={DRAWN.map(([stage]) => STAGES[stage])} />}
    </Section>
  );
}
