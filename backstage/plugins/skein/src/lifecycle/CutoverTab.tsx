import { Button, Text } from '@backstage/ui';
import {
  counted,
  type CutoverView,
  type MigrationDetail,
  type OfferedAction,
  type Retirement,
  type Verb,
} from '@skein/backstage-plugin-common';
import { useState } from 'react';
import { useRead } from '../api/hooks';
import { useOffers, useRights } from '../api/rights';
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

/** The actions that only need a confirmation. Each has an endpoint of its name. */
const PLAIN: Verb[] = ['retire', 'unfollow', 'follow', 'detach'];

export function CutoverTab({ detail }: { detail: MigrationDetail }): JSX.Element {
  const { row, next } = detail;
  const mayOperate = useRights().may('retire', row.team);
  const offers = useOffers(detail);
  const [isAsked, setAsked] = useState(false);
  const { cutover, handover } = row.follow ?? {};
  const isOpen = cutover && !['done', 'aborted', 'reverted'].includes(cutover[1]);
  const last = useRead<CutoverView>(cutover ? `/cutovers/${cutover[0]}` : undefined, { live: true });
  const body = { migrations: [row.id] };
  function button({ verb, label, effect, isDestructive }: OfferedAction): JSX.Element | null {
    if (verb === 'revert') return <Revert key={verb} migration={row.id} effect={effect} />;
    if (verb === 'cutOver')
      return (
        <Button key={verb} variant="secondary" onPress={() => setAsked(true)}>
          {label}
        </Button>
      );
    if (!PLAIN.includes(verb)) return null;
    return (
      <Ask key={verb} verb={label} path={`/${verb}`} body={body} destructive={isDestructive}>
        <Text as="p">{effect}</Text>
        {verb === 'retire' && <RetirementChecks migrations={[row.id]} />}
      </Ask>
    );
  }
  return (
    <>
      <div className={styles.wrap}>{offers.map(button)}</div>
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
