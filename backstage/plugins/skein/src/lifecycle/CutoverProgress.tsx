import { Button, Text } from '@backstage/ui';
import type { CutoverDecision, CutoverView, NextKind } from '@skein/backstage-plugin-common';
import { useState } from 'react';
import { useRights } from '../api/rights';
import { time } from '../parts/format';
import { Prose, Rows } from '../parts/layout';
import { ProblemAlert } from '../parts/problems';
import styles from '../parts/styles.module.css';
import { ApproveCutover, SlotAndPulls } from './ApproveCutover';
import { Ask } from './Confirm';
import { ConfirmWriters, ScannedCode } from './ScannedCode';

const DECISIONS: Record<CutoverDecision, [string, string]> = {
  approve: [
    'Approve the cut-over',
    'With its last approval the tables are verified, and then their writers are stopped.',
  ],
  confirm: [
    'Confirm',
    'You confirm that the writers are stopped, that the code is merged, or that the work of the failing command was done by hand.',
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
  const [asked, setAsked] = useState<CutoverDecision>();
  // These two decisions rely on the code, so their dialogs show it.
  const CodeDialog = asked === 'approve' ? ApproveCutover : ConfirmWriters;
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
            decision === 'approve' || (decision === 'confirm' && cutover.step === 'stop') ? (
              <Button key={decision} variant="secondary" onPress={() => setAsked(decision)}>
                {DECISIONS[decision][0]}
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
      {asked && (
        <CodeDialog number={number} verb={DECISIONS[asked][0]} onClose={() => setAsked(undefined)}>
          <Text as="p">{DECISIONS[asked][1]}</Text>
        </CodeDialog>
      )}
      {cutover.problem && <ProblemAlert problem={cutover.problem} />}
      <SlotAndPulls cutover={cutover} />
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
