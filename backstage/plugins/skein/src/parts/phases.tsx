// Every phase has a word and a shape of its own, so colour is never the only sign.
import { Link, Text } from '@backstage/ui';
import {
  type RemixiconComponentType,
  RiArrowGoBackLine,
  RiCheckboxCircleFill,
  RiCloseCircleLine,
  RiEqualLine,
  RiErrorWarningFill,
  RiHistoryLine,
  RiHourglassLine,
  RiPauseCircleFill,
  RiPlayCircleFill,
  RiScales3Line,
  RiSearchLine,
  RiTimeLine,
  RiUploadCloud2Line,
  RiUserFollowFill,
} from '@remixicon/react';
import {
  type Condition,
  counted,
  type Facets,
  type MigrationRow,
  type Phase,
  type TableStage,
} from '@skein/backstage-plugin-common';
import { number } from './format';
import styles from './styles.module.css';

type Look = { label: string; tone: string; Icon: RemixiconComponentType };

/** In the order of the bar. */
export const PHASES: Record<Phase, Look> = {
  committed: { label: 'Published', tone: styles.published, Icon: RiCheckboxCircleFill },
  compared: { label: 'Compared, equal', tone: styles.done, Icon: RiEqualLine },
  commit: { label: 'Publishing', tone: styles.running, Icon: RiUploadCloud2Line },
  validation: { label: 'Validating', tone: styles.running, Icon: RiScales3Line },
  execution: { label: 'Copying', tone: styles.running, Icon: RiPlayCircleFill },
  preparation: { label: 'Planning', tone: styles.running, Icon: RiSearchLine },
  rolling_back: { label: 'Rolling back', tone: styles.running, Icon: RiArrowGoBackLine },
  ready: { label: 'Ready', tone: styles.waiting, Icon: RiHourglassLine },
  queued: { label: 'Queued', tone: styles.waiting, Icon: RiTimeLine },
  approval: { label: 'Awaiting approval', tone: styles.attention, Icon: RiUserFollowFill },
  paused: { label: 'Paused', tone: styles.attention, Icon: RiPauseCircleFill },
  quarantined: { label: 'Quarantined', tone: styles.failed, Icon: RiErrorWarningFill },
  rolled_back: { label: 'Rolled back', tone: styles.waiting, Icon: RiHistoryLine },
  cancelled: { label: 'Cancelled', tone: styles.waiting, Icon: RiCloseCircleLine },
};

export const STAGES: Record<TableStage, Omit<Look, 'Icon'>> = {
  planned: { label: 'Planned', tone: styles.planned },
  copied: PHASES.committed,
  'in-step': { label: 'In sync', tone: styles.inSync },
  'consumers-moved': { label: 'Consumers moved', tone: styles.consumersMoved },
  'handed-over': { label: 'Cut over', tone: styles.cutOver },
  retired: { label: 'Retired', tone: styles.retired },
};

/** A newer Skein may have more phases, and an address may name anything. */
export function lookOf(phase: string): Look {
  return Object.keys(PHASES).includes(phase) ? PHASES[phase as Phase] : { ...PHASES.queued, label: phase };
}

/** A newer Skein may have more stages. */
export function lookOfStage(stage: TableStage): Omit<Look, 'Icon'> {
  return STAGES[stage] ?? { ...STAGES.planned, label: stage };
}

type LabelProps = { phase: string; stage?: TableStage | null; condition?: Condition; count?: number };

export const ROWS_MISSING: Look = { label: 'Rows missing', tone: styles.failed, Icon: RiErrorWarningFill };

const GRAVE = { tone: styles.failed, Icon: RiErrorWarningFill };
const DUE = { tone: styles.attention, Icon: RiErrorWarningFill };

/** The conditions that a phase or a stage would hide. */
const CONDITIONS: Partial<Record<Condition, Partial<Look>>> = {
  'missing-rows': ROWS_MISSING,
  'cutover-held-up': GRAVE,
  'clear-values': GRAVE,
  'lost-partitions': GRAVE,
  'cutover-approval': DUE,
  'cutover-confirmation': DUE,
  'missing-documents': DUE,
  'no-qualified-node': DUE,
  outage: DUE,
  held: DUE,
  overdue: DUE,
  'unmoved-writers': DUE,
  'probation-ended': DUE,
  blocking: DUE,
};

/** The one state of a table: its stage once it is published, or else its phase, in the tone of its condition. */
export function PhaseLabel({ phase, stage, condition, count }: LabelProps): JSX.Element {
  const published = phase === 'committed' && stage && STAGES[stage];
  const { label, tone, Icon } = { ...lookOf(phase), ...published, ...(condition && CONDITIONS[condition]) };
  return (
    <Text className={`${styles.phase} ${tone}`}>
      <Icon size={16} aria-hidden />
      {label} {count !== undefined && <strong>{number(count)}</strong>}
    </Text>
  );
}

export function countOf(facets: Facets | undefined, name: string, value: string): number {
  return facets?.facets.find(facet => facet.name === name)?.values.find(one => one.value === value)?.count ?? 0;
}

export function PhaseBar({ facets, hrefOf }: { facets: Facets; hrefOf: (phase: string) => string }): JSX.Element {
  const found = facets.facets.find(facet => facet.name === 'phase')?.values ?? [];
  return <PhaseCounts counts={Object.fromEntries(found.map(({ value, count }) => [value, count]))} hrefOf={hrefOf} />;
}

type CountsProps = { counts: Record<string, number | undefined>; hrefOf?: (phase: string) => string };

export function PhaseCounts({ counts, hrefOf }: CountsProps): JSX.Element {
  const parts = Object.keys({ ...PHASES, ...counts })
    .map(phase => ({ phase, count: counts[phase] ?? 0 }))
    .filter(({ count }) => count > 0);
  return (
    <>
      <div className={styles.bar} aria-hidden>
        {parts.map(({ phase, count }) => (
          <span
            key={phase}
            className={lookOf(phase).tone}
            style={{ flex: `${count} 0 3px` }}
            title={lookOf(phase).label}
          />
        ))}
      </div>
      <ul className={styles.wrap} aria-label="Migrations by phase">
        {parts.map(part => (
          <li key={part.phase}>
            {hrefOf ? (
              <Link standalone href={hrefOf(part.phase)}>
                <PhaseLabel {...part} />
              </Link>
            ) : (
              <PhaseLabel {...part} />
            )}
          </li>
        ))}
      </ul>
    </>
  );
}

export function Progress({ row }: { row: MigrationRow }): JSX.Element {
  if (row.batches === 0) return <Text color="secondary">–</Text>;
  return (
    <div>
      <div className={styles.bar} aria-hidden>
        <span
          className={CONDITIONS[row.condition]?.tone ?? lookOf(row.phase).tone}
          style={{ width: `${(100 * row.batchesDone) / row.batches}%` }}
        />
      </div>
      <Text variant="body-small" color="secondary">
        {number(row.batchesDone)} of {counted(row.batches, 'batch', 'batches')}
      </Text>
    </div>
  );
}
