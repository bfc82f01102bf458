import { Button, Text } from '@backstage/ui';
import type { CutoverDecision, CutoverView, NextKind } from '@skein/backstage-plugin-common';
import { useState } from 'react';
import { useRights } from '../api/rights';
import { time } from '../parts/format';
import { Prose, Rows } from '../parts/layout';
import { ProblemAlert } from '../parts/problems';
import styles from '../parts/styles.module.css';
import { Ask } from './Confirm';
import { ConfirmWriters, ScannedCode } from './ScannedCode';

const DECISIONS: Record<CutoverDecision, [string, string]> = {
  approve: [
    'Approve the cut-over',
    'With its last approval the tables are verified, and then their writers are stopped.',
  ],
  confirm: [
    'Confirm',
    'You confirm that the writers are stopped, or that the work of the failing command was done by hand.',
  ],
  abort: ['Give up', 'No table is cut over. The writers go on with the old tables.'],
};

const DECISION_OF: Partial<Record<NextKind, CutoverDecision>> = {
  approveCutover: 'approve',
  confirmWriters: 'confirm',
};

/** `offered` is the step that already has the page's primary button. */
export function CutoverProgress({ cutover, offered }: { cutover: CutoverView; offered?: NextKind }): JSX.Element {
  const rights = useRights();
  const { number, team } = cutover;
  const [isConfirming, setConfirming] = useState(false);
  return (
    <>
      <Text as="p" weight="bold" role="status">
        Cut-over {number}: {cutover.summary}.
      </Text>
      <div className={styles.wrap}>
        {cutover.allowed
          .filter(decision => decision in DECISIONS && decision !== (offered && DECISION_OF[offered]))
          .filter(decision => rights.may(decision === 'approve' ? 'approve' : 'resume', team))
          .map(decision =>
            decision === 'confirm' && cutover.step === 'stop' ? (
              <Button key={decision} variant="secondary" onPress={() => setConfirming(true)}>
                {DECISIONS.confirm[0]}
              </Button>
            ) : (
              <Ask
                key={decision}
                verb={DECISIONS[decision][0]}
                path={`/cutovers/${number}/decision`}
                body={{ decision }}
                destructive={decision === 'abort'}
              >
                <Text as="p">{DECISIONS[decision][1]}</Text>
              </Ask>
            ),
          )}
      </div>
      {isConfirming && (
        <ConfirmWriters number={number} verb={DECISIONS.confirm[0]} onClose={() => setConfirming(false)}>
          <Text as="p">{DECISIONS.confirm[1]}</Text>
        </ConfirmWriters>
      )}
      {cutover.problem && <ProblemAlert problem={cutover.problem} />}
      <CutoverSteps cutover={cutover} />
      <ScannedCode scans={cutover.scans} />
    </>
  );
}

export function CutoverSteps({ cutover: { steps, tables } }: { cutover: CutoverView }): JSX.Element {
  return (
    <>
      <Rows
        title="Steps of the cut-over"
        heads={['Step', 'Began', 'What']}
        rows={steps.map(({ name, beganAt, what }) => [name, beganAt && time(beganAt), <Prose>{what}</Prose>])}
      />
      <Rows
        title="Its tables"
        heads={['Table', 'New name', 'State']}
        rows={tables.map(table => [table.dataset, table.target, table.problem?.why ?? table.summary])}
      />
    </>
  );
}
