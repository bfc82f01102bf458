import { Button, Checkbox, Text } from '@backstage/ui';
import type { CutoverView, CutoverDecision, MigrationRow, Retirement } from '@skein/backstage-plugin-common';
import { useState } from 'react';
import { useRead } from '../api/hooks';
import { useRights } from '../api/rights';
import { bytes, number, time } from '../parts/format';
import { Rows } from '../parts/layout';
import { Await, ProblemAlert } from '../parts/problems';
import styles from '../parts/styles.module.css';
import { Ask, Confirm } from './Confirm';
import { Readiness } from './Readiness';
import { RemovalSteps } from './RemovalSteps';

const DECISIONS: Record<CutoverDecision, [string, string]> = {
  approve: [
    'Approve the cut-over',
    'With its last approval the tables are verified, and then their writers are stopped.',
  ],
  confirm: [
    'Confirm',
    'You confirm that the writers are stopped, or that the work of the failing command was done by hand.',
  ],
  abort: ['Give up', 'No table is handed over. The writers go on with the old tables.'],
};

export function CutoverTab({ row }: { row: MigrationRow }): JSX.Element {
  const mayOperate = useRights().may('resume', row.team);
  const [isAsked, setAsked] = useState(false);
  const { cutover, handover } = row.follow ?? {};
  const isOpen = cutover && !['done', 'aborted'].includes(cutover[1]);
  const body = { migrations: [row.id] };
  return (
    <>
      {mayOperate && !isOpen && !handover?.retiredAt && (
        <div className={styles.wrap}>
          {handover ? (
            <>
              {!row.follow?.missingRows && (
                <Ask verb="Retire" path="/retire" body={body} destructive>
                  <Text as="p">
                    Its probation lasts until {time(handover.probationUntil)}. Once it is retired, late writes are no
                    longer noticed and the hand-over cannot be reverted.
                  </Text>
                </Ask>
              )}
              <Ask verb="Revert" path="/revert" body={body} destructive>
                <Text as="p">The source counts again. Skein refuses this if the new table has writes of its own.</Text>
              </Ask>
            </>
          ) : (
            <Button variant="secondary" onPress={() => setAsked(true)}>
              Cut over
            </Button>
          )}
          {row.follow?.isFollowed && (
            <Ask verb="Stop following" path="/unfollow" body={body}>
              <Text as="p">The table stays as it is. Polls and the cut-over of its policy leave it out.</Text>
            </Ask>
          )}
          {row.follow?.isLeftOut && (
            <Ask verb="Follow again" path="/follow" body={body}>
              <Text as="p">Polls and the cut-over of its policy include the table again.</Text>
            </Ask>
          )}
          {!handover && row.strategy === 'adopt' && (
            <Ask verb="Detach" path="/detach" body={body}>
              <Text as="p">The files that the table shares with its source are copied, in one snapshot.</Text>
            </Ask>
          )}
        </div>
      )}
      {isAsked && <Request id={row.id} onClose={() => setAsked(false)} />}
      {cutover ? (
        <Last of={cutover[0]} team={row.team} />
      ) : (
        <Text color="secondary">A cut-over hands the table over to its writers.</Text>
      )}
      {mayOperate && handover?.retiredAt && <Space key={row.follow?.task} id={row.id} />}
    </>
  );
}

function Request({ id, onClose }: { id: string; onClose: () => void }): JSX.Element {
  // The preview asks about the writers, so they do not refuse it.
  const preview = useRead<CutoverView>('/cutovers', { body: { migrations: [id], dryRun: true, ignoreWriters: true } });
  const [ignoreWriters, setIgnoreWriters] = useState(false);
  const writers = preview.value?.unmovedWriters ?? [];
  const mayBegin = preview.value && !preview.value.problem && (writers.length === 0 || ignoreWriters);
  const body = mayBegin ? { migrations: [id], ignoreWriters } : undefined;
  return (
    <Confirm verb="Cut over" path="/cutovers" body={body} onClose={onClose}>
      <Readiness items={preview.value?.readiness} />
      <Await loaded={preview}>{cutover => <Steps cutover={cutover} />}</Await>
      {writers.length > 0 && (
        <>
          <Rows title="Writers that have not moved" heads={['Writer']} rows={writers.map(writer => [writer])} />
          <Text as="p">Stop each job before you merge its edit, and start it only after the cut-over.</Text>
          <Checkbox isSelected={ignoreWriters} onChange={setIgnoreWriters}>
            Cut over although they write the old table
          </Checkbox>
        </>
      )}
    </Confirm>
  );
}

function Last({ of, team }: { of: number; team: string }): JSX.Element {
  const rights = useRights();
  return (
    <Await loaded={useRead<CutoverView>(`/cutovers/${of}`, { live: true })}>
      {cutover => (
        <>
          <Text as="p" weight="bold" role="status">
            Cut-over {of}: {cutover.summary}.
          </Text>
          <div className={styles.wrap}>
            {cutover.allowed
              .filter(decision => decision in DECISIONS)
              .filter(decision => rights.may(decision === 'approve' ? 'approve' : 'resume', team))
              .map(decision => (
                <Ask
                  key={decision}
                  verb={DECISIONS[decision][0]}
                  path={`/cutovers/${of}/decision`}
                  body={{ decision }}
                  destructive={decision === 'abort'}
                >
                  <Text as="p">{DECISIONS[decision][1]}</Text>
                </Ask>
              ))}
          </div>
          <Steps cutover={cutover} />
        </>
      )}
    </Await>
  );
}

function Steps({ cutover: { steps, tables, problem } }: { cutover: CutoverView }): JSX.Element {
  return (
    <>
      {problem && <ProblemAlert problem={problem} />}
      <Rows
        title="Steps of the cut-over"
        heads={['Step', 'Began', 'What']}
        rows={steps.map(({ name, beganAt, what }) => [name, beganAt && time(beganAt), what])}
      />
      <Rows
        title="Its tables"
        heads={['Table', 'New name', 'State']}
        rows={tables.map(table => [table.dataset, table.target, table.problem?.why ?? table.summary])}
      />
    </>
  );
}

/** A node of an earlier release sends no `lines`. */
function Findings({ heading, lines }: { heading: string; lines?: string[] }): JSX.Element | null {
  if (!lines?.length) return null;
  return (
    <section aria-label={heading}>
      <Text as="p" weight="bold">
        {heading}
      </Text>
      <ul>
        {lines.map(line => (
          <li key={line}>{line}</li>
        ))}
      </ul>
    </section>
  );
}

function Space({ id }: { id: string }): JSX.Element {
  return (
    <Await loaded={useRead<Retirement>(`/migrations/${id}/retirement`)}>
      {source => (
        <>
          <Text as="p">
            The source has {number(source.files)} files with {bytes(source.bytes)}. Skein deletes none of them.
          </Text>
          {source.sharedFiles > 0 && (
            <Text as="p">Do not delete them: the new table has adopted {number(source.sharedFiles)} of them.</Text>
          )}
          <Findings heading="No removal is advised" lines={source.withheld} />
          <Findings heading="Only in the source" lines={source.onlyInSource} />
          <Findings heading="Consumers that have not moved" lines={source.unmovedConsumers} />
          <Findings heading="Notes" lines={source.notes} />
          <RemovalSteps source={source} />
        </>
      )}
    </Await>
  );
}
