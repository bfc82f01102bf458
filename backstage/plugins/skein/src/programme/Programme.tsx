// How far the tables have come, and what holds them up. Skein counts; this only shows it.
import { Alert, Link, Text } from '@backstage/ui';
import { counted, type ProgrammeOverview } from '@skein/backstage-plugin-common';
import { Link as RouterLink } from 'react-router-dom';
import type { Loaded } from '../api/hooks';
import { Legend } from '../parts/Chart';
import { bytes, number, time } from '../parts/format';
import { Section } from '../parts/layout';
import { lookOfStage, ROWS_MISSING, STAGES } from '../parts/phases';
import { Await } from '../parts/problems';
import styles from '../parts/styles.module.css';
import { Course } from './Course';

const FEW_TABLES = 200;

type Props = { root: string; programme: ProgrammeOverview };

export function Programme({ root, loaded }: { root: string; loaded: Loaded<ProgrammeOverview> }): JSX.Element | null {
  if (loaded.value?.grid.length === 0) return null;
  return <Await loaded={loaded}>{programme => <Overview root={root} programme={programme} />}</Await>;
}

function Overview({ root, programme }: Props): JSX.Element {
  const { all, lake, overTime, blockers, projectedEnd, grid } = programme;
  return (
    <Section title="Programme">
      {blockers
        .filter(({ code }) => code === 'LATE_WRITE')
        .map(({ policy, summary, query }) => (
          <Alert
            key={query}
            icon
            status="danger"
            title={
              <Link href={`${root}?${query}`}>
                Policy {policy}: {summary}
              </Link>
            }
          />
        ))}
      {lake && (
        <Text as="p">
          The lake holds{' '}
          <strong>
            {lake.unknown > 0 && lake.unknown === lake.tables ? 'an unknown number of rows' : counted(lake.rows, 'row')}
          </strong>{' '}
          in {counted(lake.tables, 'published table')}
          {lake.note && ` (${lake.note})`}.
        </Text>
      )}
      <ul className={`${styles.fields} ${styles.steps}`} aria-label="Tables that have reached each stage">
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
      <div className={`${styles.fields} ${styles.halves} ${styles.top}`}>
        <Course overTime={overTime} />
        <Grid root={root} programme={programme} />
      </div>
      <Legend looks={[...Object.values(STAGES), ...(grid.some(({ lacksRows }) => lacksRows) ? [ROWS_MISSING] : [])]} />
      {projectedEnd && <Text>At the rate so far, the last table is cut over around {time(projectedEnd)}.</Text>}
    </Section>
  );
}

/** The cells are too many for a keyboard or a screen reader. The list below has the same tables. */
function Grid({ root, programme: { grid, all } }: Props): JSX.Element {
  return (
    <div>
      <div className={`${styles.cells} ${grid.length <= FEW_TABLES ? styles.largeCells : ''}`} aria-hidden>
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
