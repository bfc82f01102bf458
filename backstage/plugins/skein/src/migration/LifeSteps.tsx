// The life of a table, from its plan to the retirement of its source.
import { Text } from '@backstage/ui';
import type { MigrationDetail, Phase } from '@skein/backstage-plugin-common';
import { date, duration } from '../parts/format';
import { lookOf, ROWS_MISSING } from '../parts/phases';
import styles from '../parts/styles.module.css';

const COPY_STEPS: [string, Phase[]][] = [
  ['Plan', ['queued', 'preparation']],
  ['Approve', ['approval']],
  ['Copy', ['ready', 'execution']],
  ['Validate', ['validation']],
  ['Publish', ['commit']],
];
const LATER_STEPS = ['Cut over', 'Probation', 'Retire'];
const REVERT_STEPS = ['stop_back', 'revert', 'merge_back', 'switch_back'];
const CUT_OVER = COPY_STEPS.length;
const PROBATION = CUT_OVER + 1;
const RETIRE = CUT_OVER + 2;

type StepLook = { tone?: string; label: string };

function currentStep({ row, spans, next }: MigrationDetail): number {
  const handover = row.follow?.handover;
  if (handover?.retiredAt) return RETIRE + 1;
  if (handover) return next?.kind === 'retire' ? RETIRE : PROBATION;
  if (row.phase === 'committed' || (row.stage && row.stage !== 'planned')) return CUT_OVER;
  const stepOf = (phase: Phase): number => COPY_STEPS.findIndex(([, phases]) => phases.includes(phase));
  const ofRun = spans.filter(({ run }) => run === row.run);
  return Math.max(0, stepOf(row.from ?? row.phase), ...ofRun.map(({ phase }) => stepOf(phase)));
}

function currentLook({ row, next }: MigrationDetail, step: number): StepLook {
  const { missingRows, cutover, handover } = row.follow ?? {};
  if (missingRows) return ROWS_MISSING;
  if (step < CUT_OVER) return lookOf(row.phase);
  // The phase is that of a round or an alert, and must not be read as the cut-over's.
  if (row.phase !== 'committed') return { tone: lookOf(row.phase).tone, label: 'Blocked' };
  if (cutover && REVERT_STEPS.includes(cutover[1])) return { tone: styles.attention, label: 'Being reverted' };
  if (next?.kind === 'retire') return { tone: styles.attention, label: 'Due' };
  if (handover) return { tone: styles.running, label: `Until ${date(handover.probationUntil)}` };
  if (!cutover || cutover[1] === 'done') return { tone: styles.waiting, label: 'Not begun' };
  if (cutover[1] === 'aborted') return { tone: styles.waiting, label: 'Given up' };
  if (cutover[1] === 'reverted') return { tone: styles.waiting, label: 'Reverted' };
  if (cutover[1] === 'approval') return lookOf('approval');
  if (next?.kind === 'confirmWriters') return { tone: styles.attention, label: 'Writers must stop' };
  return { tone: styles.running, label: 'Under way' };
}

function doneLook({ row, spans }: MigrationDetail, step: number): StepLook {
  const own = spans.filter(({ run, phase }) => run === row.run && COPY_STEPS[step]?.[1].includes(phase));
  const millis = own.reduce((sum, { from, to }) => sum + (to ?? Date.now()) - from, 0);
  // Rounds have runs of their own, whose times are not those of the first copy.
  return { tone: styles.done, label: own.length > 0 && !row.follow ? `Done in ${duration(millis)}` : 'Done' };
}

export function LifeSteps({ detail }: { detail: MigrationDetail }): JSX.Element {
  const current = currentStep(detail);
  const names = [...COPY_STEPS.map(([name]) => name), ...(detail.row.isChange ? [] : LATER_STEPS)];
  return (
    <ol className={`${styles.fields} ${styles.steps}`} aria-label="Steps">
      {names.map((name, step) => {
        let look: StepLook = { label: 'Not begun' };
        if (step < current) look = doneLook(detail, step);
        if (step === current) look = currentLook(detail, step);
        return (
          <li key={name} className={look.tone} aria-current={step === current ? 'step' : undefined}>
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
