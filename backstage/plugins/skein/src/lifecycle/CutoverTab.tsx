import { Button, Text } from '@backstage/ui';
import { counted, type CutoverView, type MigrationDetail, type Retirement } from '@skein/backstage-plugin-common';
import { useState } from 'react';
import { useRead } from '../api/hooks';
import { useRights } from '../api/rights';
import { bytes, number } from '../parts/format';
import { Await } from '../parts/problems';
import styles from '../parts/styles.module.css';
import { Ask } from './Confirm';
import { CutoverProgress } from './CutoverProgress';
import { CutoverRequest } from './CutoverRequest';
import { TableReadiness } from './Readiness';
import { RemovalSteps } from './RemovalSteps';
import { RetirementChecks, RetirementFindings } from './RetirementChecks';
import { Revert } from './Revert';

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
              {!row.follow?.missingRows && next?.kind !== 'retire' && handover.probationUntil <= Date.now() && (
                <Ask verb="Retire" path="/retire" body={body} destructive>
                  <Text as="p">Late writes are no longer noticed, and the cut-over cannot be reverted.</Text>
                  <RetirementChecks migrations={[row.id]} />
                </Ask>
              )}
              <Revert migration={row.id} />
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
      {mayOperate && cutover?.[1] === 'revert' && handover && <Revert migration={row.id} />}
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
          <RetirementFindings source={source} />
          <RemovalSteps source={source} />
        </>
      )}
    </Await>
  );
}
