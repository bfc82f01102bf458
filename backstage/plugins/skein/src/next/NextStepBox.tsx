import { useRouteRef } from '@backstage/core-plugin-api';
import { Link, Text } from '@backstage/ui';
import type { CutoverView } from '@skein/backstage-plugin-common';
import { useRead } from '../api/hooks';
import { Countdown } from '../lifecycle/Countdown';
import { commandLine, withNames } from '../parts/format';
import { Code, Prose } from '../parts/layout';
import styles from '../parts/styles.module.css';
import { rootRouteRef } from '../routes';
import { needsTerminal } from './kinds';
import { NextButton, type NextStepProps } from './NextButton';

/** Explains the step that Skein has chosen for a table, a policy or a cut-over. */
export function NextStepBox({ step, team, currentPage }: NextStepProps): JSX.Element {
  const root = useRouteRef(rootRouteRef)();
  const cutover = useRead<CutoverView>(step.cutover ? `/cutovers/${step.cutover}` : undefined, { live: true }).value;
  return (
    <section className={styles.next} aria-label="Next step">
      {step.kind !== 'done' && <Text weight="bold">Next step</Text>}
      <Text as="p">
        <Prose>{withNames(step.summary)}</Prose>{' '}
        {step.proposal && step.kind !== 'reviewFix' && (
          <Link href={`${root}/proposals/${step.proposal}`}>Read the proposal</Link>
        )}
      </Text>
      {cutover && <Countdown cutover={cutover} />}
      {needsTerminal(step) && <Code>{commandLine(step.command)}</Code>}
      <div className={styles.wrap}>
        <NextButton step={step} team={team} currentPage={currentPage} />
      </div>
    </section>
  );
}
