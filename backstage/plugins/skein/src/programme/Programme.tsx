// How far the tables have come, and what holds them up. Skein counts; this only shows it.
import { Link, Text } from '@backstage/ui';
import type {
  Milestones,
  ProgrammeGroup,
  ProgrammeOverview,
  StageTotal,
  TableStage,
} from '@skein/backstage-plugin-common';
import { Link as RouterLink } from 'react-router-dom';
import { useRead } from '../api/hooks';
import { bytes, number, time } from '../parts/format';
import { Rows, Section } from '../parts/layout';
import { lookOfStage, ROWS_MISSING, STAGES } from '../parts/phases';
import { Await } from '../parts/problems';
import styles from '../parts/styles.module.css';
import { InboxRows } from './Inbox';

/** The stages whose times Skein keeps. */
const DRAWN: [TableStage, keyof Milestones][] = [
  ['planned', 'planned'],
  ['copied', 'copied'],
  ['handed-over', 'handedOver'],
  ['retired', 'retired'],
];

type Props = { root: string; programme: ProgrammeOverview };

export function Programme({ root }: { root: string }): JSX.Element | null {
  const loaded = useRead<ProgrammeOverview>('/programme', { live: true });
  // A node of an earlier release has no programme.
  if (loaded.problem?.status === 404) return null;
  if (loaded.value?.grid.length === 0) return <Databases programme={loaded.value} />;
  return <Await loaded={loaded}>{programme => <Overview root={root} programme={programme} />}</Await>;
}

function Overview({ root, programme }: Props): JSX.Element {
  const { assessed, all, waves, teams, blockers, moreBlockers, projectedEnd } = programme;
  return (
    <Section title="Programme">
      <ul className={`${styles.fields} ${styles.steps}`} aria-label="Tables that have reached each stage">
        {assessed.tables > 0 && (
          <li className={STAGES.planned.tone}>
            <Text weight="bold">{number(assessed.tables)} assessed</Text>
            <Text as="div" variant="body-small" color="secondary">
              {bytes(assessed.bytes)}
            </Text>
          </li>
        )}
        {all.stages.map(total => (
          <li key={total.stage} className={lookOfStage(total.stage).tone}>
            <Link weight="bold" href={`${root}?${total.query}`}>
              {number(total.tables)} {lookOfStage(total.stage).label.toLowerCase()}
            </Link>
            <Text as="div" variant="body-small" color="secondary">
              {total.percent} %, {bytes(total.bytes)}
            </Text>
          </li>
        ))}
      </ul>
      <div className={`${styles.fields} ${styles.top}`}>
        <Course programme={programme} />
        <Grid root={root} programme={programme} />
      </div>
      {projectedEnd && <Text>At the rate so far, the last table is handed over around {time(projectedEnd)}.</Text>}
      <InboxRows title="Largest blockers" root={root} items={blockers} />
      {moreBlockers > 0 && <Link href={`${root}/inbox`}>{number(moreBlockers)} more in the inbox</Link>}
      <Groups kind="Wave" root={root} groups={waves} />
      <Groups kind="Team" root={root} groups={teams} />
      <Databases programme={programme} />
    </Section>
  );
}

function Databases({ programme: { databases } }: Pick<Props, 'programme'>): JSX.Element | null {
  if (databases.length === 0) return null;
  return (
    <Rows
      title="Assessed databases"
      heads={['Database', 'Connection', 'Tables', 'Held up', 'Size']}
      rows={databases.map(one => [
        one.database,
        one.connection,
        number(one.tables),
        number(one.heldUp),
        bytes(one.bytes),
      ])}
    />
  );
}

function Course({ programme: { overTime, all } }: Pick<Props, 'programme'>): JSX.Element | null {
  if (overTime.length === 0) return null;
  const [width, height] = [overTime.length - 1, all.stages[0].tables];
  const line = (key: keyof Milestones): string =>
    overTime.map(([, sum], x) => `${x},${height - sum[key].tables}`).join(' ');
  return (
    <div>
      <svg
        className={styles.course}
        role="img"
        aria-label="Tables by stage over time"
        viewBox={`0 0 ${width} ${height}`}
        preserveAspectRatio="none"
      >
        {DRAWN.map(([stage, key]) => (
          <polygon key={stage} className={STAGES[stage].tone} points={`0,${height} ${line(key)} ${width},${height}`} />
        ))}
      </svg>
      <Text variant="body-small" color="secondary">
        Since {time(overTime[0][0])}
      </Text>
    </div>
  );
}

/** The cells are too many for a keyboard or a screen reader. The list below has the same tables. */
function Grid({ root, programme: { grid, all } }: Props): JSX.Element {
  return (
    <div>
      <div className={styles.cells} aria-hidden>
        {grid.map(({ id, dataset, stage, needsPerson, lacksRows }) => (
          <RouterLink
            key={id}
            to={`${root}/${id}`}
            tabIndex={-1}
            title={`${dataset}: ${(lacksRows ? ROWS_MISSING : lookOfStage(stage)).label}`}
            className={`${(lacksRows ? ROWS_MISSING : lookOfStage(stage)).tone} ${needsPerson ? styles.blocked : ''}`}
          />
        ))}
      </div>
      <Text variant="body-small" color="secondary">
        {grid.length < all.stages[0].tables ? 'An even sample of the tables' : 'Every table'}. Those with a ring need a
        person.
      </Text>
    </div>
  );
}

function Groups({ kind, root, groups }: { kind: string; root: string; groups: ProgrammeGroup[] }): JSX.Element | null {
  if (groups.length < 2) return null;
  const cell = (total: StageTotal): JSX.Element | string =>
    total.tables === 0 ? (
      '–'
    ) : (
      <Link href={`${root}?${total.query}`}>
        {number(total.tables)} ({bytes(total.bytes)})
      </Link>
    );
  return (
    <Rows
      title={`${kind}s`}
      heads={[kind, ...groups[0].stages.map(({ stage }) => lookOfStage(stage).label)]}
      rows={groups.map(({ name, stages }) => [name, ...stages.map(cell)])}
    />
  );
}
