import { Button, Text } from '@backstage/ui';
import { counted, type CutoverView, type MigrationDetail, type Retirement } from '@skein/backstage-plugin-common';
import { useState } from 'react';
import { useRead } from '../api/hooks';
import { useRights } from '../api/rights';
import { Usage } from '../migration/Usage';
import { bytes, number, time } from '../parts/format';
import { Await } from '../parts/problems';
import styles from '../parts/styles.module.css';
import { Ask } from './Confirm';
import { CutoverProgress } from './CutoverProgress';
import { CutoverRequest } from './CutoverRequest';
import { TableReadiness } from './Readiness';
import { RemovalSteps } from './RemovalSteps';

export function CutoverTab({ detail: { row, next } }: { detail: MigrationDetail }): JSX.Element {
  const mayOperate = useRights().may('resume', row.team);
  const [isAsked, setAsked] = useState(false);
  const { cutover, handover } = row.follow ?? {};
  const isOpen = cutover && !['done', 'aborted', 'reverted'].includes(cutover[1]);
  const last = useRead<CutoverView>(cutover ? `/cutovers/${cutover[0]}` : undefined, { live: true });
  const body = { migrations: [row.id] };
  return (
    <>
      {mayOperate && !isOpen && !handover?.retiredAt && (
        <div className={styles.wrap}>
          {handover ? (
            <>
              {!row.follow?.missingRows && next?.kind !== 'retire' && (
                <Ask verb="Retire" path="/retire" body={body} destructive>
                  <Text as="p">
                    Its probation lasts until {time(handover.probationUntil)}. Once it is retired, late writes are no
                    longer noticed and the cut-over cannot be reverted.
                  </Text>
                  <Usage id={row.id} />
                </Ask>
              )}
              <Ask verb="Revert" path="/revert" body={body} destructive>
                <Text as="p">The source counts again. Skein refuses this if the new table has writes of its own.</Text>
              </Ask>
            </>
          ) : (
            next?.kind !== 'cutOver' && (
              <Button variant="secondary" onPress={() => setAsked(true)}>
                Cut over
              </Button>
            )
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
      {isAsked && <CutoverRequest migrations={[row.id]} onClose={() => setAsked(false)} />}
      {mayOperate && handover?.retiredAt && <Space key={row.follow?.task} id={row.id} />}
      {row.stage && !handover && (!isOpen || cutover[1] === 'approval') && <TableReadiness id={row.id} />}
      {cutover ? (
        <Await loaded={last}>{view => <CutoverProgress cutover={view} offered={next?.kind} />}</Await>
      ) : (
        <Text color="secondary">A cut-over moves the writers from the old table to the new one.</Text>
      )}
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
            The source has {counted(source.files, 'file')} with {bytes(source.bytes)}. Skein deletes none of them.
          </Text>
          {source.sharedFiles > 0 && (
            <Text as="p">Do not delete them: the new table has adopted {number(source.sharedFiles)} of them.</Text>
          )}
          <Findings heading="No removal is advised" lines={source.withheld} />
          <Findings heading="Only in the source" lines={source.onlyInSource} />
          <Findings heading="Consumers that have not moved" lines={source.unmovedConsumers} />
          <Findings heading="Recent readers" lines={source.recentReaders} />
          <Findings heading="Notes" lines={source.notes} />
          <RemovalSteps source={source} />
        </>
      )}
    </Await>
  );
}
