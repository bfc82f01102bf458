import type { Milestones, ProgrammeOverview, TableStage } from '@skein/backstage-plugin-common';
import { number, time } from '../parts/format';
import { STAGES } from '../parts/phases';
import styles from '../parts/styles.module.css';

/** The stages whose times Skein keeps. */
const DRAWN: [TableStage, keyof Milestones][] = [
  ['planned', 'planned'],
  ['copied', 'copied'],
  ['handed-over', 'handedOver'],
  ['retired', 'retired'],
];

/** The areas stretch with the card, so the axes are text beside the drawing. */
export function Course({ overTime }: Pick<ProgrammeOverview, 'overTime'>): JSX.Element | null {
  if (overTime.length < 2) return null;
  const width = overTime.length - 1;
  const height = Math.max(1, ...overTime.map(([, sum]) => sum.planned.tables));
  const line = (key: keyof Milestones): string =>
    overTime.map(([, sum], x) => `${x},${height - sum[key].tables}`).join(' ');
  return (
    <figure className={styles.chart} aria-label="Tables by stage over time">
      <div className={styles.tablesAxis}>
        <span>{number(height)}</span>
        <span>tables</span>
        <span>0</span>
      </div>
      <svg className={styles.course} aria-hidden viewBox={`0 0 ${width} ${height}`} preserveAspectRatio="none">
        {DRAWN.map(([stage, key]) => (
          <polygon key={stage} className={STAGES[stage].tone} points={`0,${height} ${line(key)} ${width},${height}`} />
        ))}
      </svg>
      <div className={styles.timeAxis}>
        <span>{time(overTime[0][0])}</span>
        <span>{time(overTime[width][0])}</span>
      </div>
    </figure>
  );
}
