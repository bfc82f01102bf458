import { Alert, Button, Text } from '@backstage/ui';
import {
  type PortalAction,
  type ActionAnswer,
  type ApprovalRow,
  counted,
  type MigrationDetail,
  type OfferedAction,
  type PlanDifference,
} from '@skein/backstage-plugin-common';
import { useState } from 'react';
import { useRead, useWrite } from '../api/hooks';
import { useOffers } from '../api/rights';
import { LateCopy } from '../lifecycle/LateCopy';
import { NextStepBox } from '../next/NextStepBox';
import { ActionDialog, type ActionRequest, ACTIONS } from '../parts/ActionDialog';
import { sentence, withNames } from '../parts/format';
import { Disclosure, Rows } from '../parts/layout';
import { Await, ProblemAlert, RequestAlert } from '../parts/problems';
import styles from '../parts/styles.module.css';
import { PlanChanges, SinceApproval } from '../plan/Diff';
import { VersionOfPlan } from '../plan/Version';

/** Whose turn it is, and the buttons for what this person may do now. The tabs have those of cut-overs and verifications. */
export function Actions({ detail }: { detail: MigrationDetail }): JSX.Element {
  const { row, next } = detail;
  const awaitsApproval = detail.actions.some(({ verb }) => verb === 'approve');
  const approval = useRead<ApprovalRow | null>(awaitsApproval ? `/migrations/${row.id}/approval` : undefined, {
    live: true,
  }).value;
  const [request, setRequest] = useState<ActionRequest>();
  const [lateCopy, setLateCopy] = useState<OfferedAction>();
  const sync = useWrite<ActionAnswer>();
  const offers = useOffers(detail).filter(({ verb }) => {
    if (verb === 'approve') return approval && !approval.refused;
    if (verb === 'reject') return approval?.mayReject;
    return verb === 'copyLate' || verb === 'sync' || verb in ACTIONS;
  });
  function press(offer: OfferedAction): void {
    if (offer.verb === 'copyLate') setLateCopy(offer);
    else if (offer.verb === 'sync') void sync.send('/sync', { migrations: [row.id] });
    else setRequest({ action: offer.verb as PortalAction, scope: { migrations: [row.id] }, plan: row.plan });
  }
  const buttons = (
    <div className={styles.wrap}>
      {offers.map(offer => (
        <Button
          key={offer.verb}
          variant={offer.verb === 'approve' || (offer.verb === 'copyLate' && !next) ? 'primary' : 'secondary'}
          isDisabled={offer.verb === 'sync' && sync.pending}
          onPress={() => press(offer)}
        >
          {offer.label}
        </Button>
      ))}
    </div>
  );
  return (
    <>
      {approval && <Turn approval={approval} mine={offers.some(({ verb }) => verb === 'approve')} />}
      {approval?.version && <VersionOfPlan key={`${approval.version} ${approval.given.length}`} policy={row.policy} />}
      {approval?.sinceApproval && <SinceApproval diff={approval.sinceApproval} />}
      {approval?.approvedBefore && <Changes key={row.plan} id={row.id} withRules={!approval.sinceApproval} />}
      {next && !awaitsApproval && <NextStepBox step={next} team={row.team} currentPage={row.id} />}
      {buttons}
      <RequestAlert problem={sync.problem} />
      {sync.value?.refused.map(({ migration, problem }) => (
        <ProblemAlert key={migration} problem={problem} />
      ))}
      {lateCopy && (
        <LateCopy migrations={[row.id]} onClose={() => setLateCopy(undefined)}>
          <Text as="p">{lateCopy.effect}</Text>
        </LateCopy>
      )}
      {request && <ActionDialog {...request} onClose={() => setRequest(undefined)} />}
    </>
  );
}

function Turn({
  approval: { submittedBy, reasons = [], wanted, given, refused },
  mine,
}: {
  approval: ApprovalRow;
  mine: boolean;
}): JSX.Element {
  return (
    <Alert
      icon
      status={mine ? 'warning' : 'info'}
      title={mine ? 'This plan waits for you' : 'This plan waits for an approver'}
      description={withNames(
        [
          `${submittedBy} submitted it. It has ${given.length} of ${counted(wanted, 'approval')}.`,
          ...reasons.map(reason => sentence(`Reason of ${reason}`)),
          ...given.map(({ by }) => `${by} has approved it.`),
          refused ? `Skein would refuse yours: ${sentence(refused.why)}` : '',
        ].join(' '),
      )}
    />
  );
}

/** `withRules` lists the changed rules too, for a plan without a diff since the last approval. */
function Changes({ id, withRules }: { id: string; withRules: boolean }): JSX.Element {
  return (
    <Await loaded={useRead<PlanDifference>(`/migrations/${id}/difference`)}>
      {({ changes, partitions }) => {
        const rows = Object.entries(partitions ?? {}).flatMap(([change, names]) => names.map(name => [name, change]));
        return (
          <>
            {withRules && <PlanChanges title="Since the last approval" changes={changes} />}
            {rows.length > 0 && (
              <Disclosure title="Changed partitions" startsOpen={withRules}>
                <Rows title="Partitions since the last approval" heads={['Partition', 'Change']} rows={rows} />
              </Disclosure>
            )}
          </>
        );
      }}
    </Await>
  );
}
