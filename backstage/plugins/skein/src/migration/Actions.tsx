import { Alert, Button } from '@backstage/ui';
import {
  type PortalAction,
  type ActionAnswer,
  type ApprovalRow,
  counted,
  type MigrationDetail,
  type PlanDifference,
} from '@skein/backstage-plugin-common';
import { useState } from 'react';
import { useRead, useWrite } from '../api/hooks';
import { useRights } from '../api/rights';
import { LateCopy } from '../lifecycle/LateCopy';
import { NextStepBox } from '../next/NextStepBox';
import { ActionDialog, type ActionRequest, ACTIONS } from '../parts/ActionDialog';
import { sentence, withNames } from '../parts/format';
import { Disclosure, Rows } from '../parts/layout';
import { Await, ProblemAlert, RequestAlert } from '../parts/problems';
import styles from '../parts/styles.module.css';
import { PlanChanges, SinceApproval } from '../plan/Diff';
import { VersionOfPlan } from '../plan/Version';

/** Whose turn it is, and the buttons for what this person may do now. */
export function Actions({ detail: { row, allowed, next } }: { detail: MigrationDetail }): JSX.Element {
  const rights = useRights();
  const approval = useRead<ApprovalRow | null>(
    row.phase === 'approval' ? `/migrations/${row.id}/approval` : undefined,
    {
      live: true,
    },
  ).value;
  const [request, setRequest] = useState<ActionRequest>();
  const [isCopyingLate, setCopyingLate] = useState(false);
  const sync = useWrite<ActionAnswer>();
  const maySync =
    row.phase === 'committed' &&
    !row.follow?.handover &&
    !next?.cutover &&
    next?.kind !== 'sync' &&
    rights.may('resume', row.team);
  const missingRows = row.follow?.missingRows;
  const hasLateWrites = Boolean(missingRows) || row.problem === 'LATE_WRITE';
  const mayCopyLate = hasLateWrites && next?.kind !== 'copyLate' && rights.may('resume', row.team);
  const decisions: PortalAction[] = [];
  if (approval && !approval.refused) decisions.push('approve');
  if (approval?.mayReject) decisions.push('reject');
  const actions = [...decisions, ...allowed]
    .filter(action => action in ACTIONS && rights.may(action, decisions.includes(action) ? undefined : row.team))
    // The step's button only links to a plan, and an open cut-over is given up in its own tab.
    .filter(action => action === 'approve' || action !== next?.kind)
    .filter(action => action !== 'rollback' || !next?.cutover);
  const buttons = (
    <div className={styles.wrap}>
      {mayCopyLate && (
        <Button variant={next ? 'secondary' : 'primary'} onPress={() => setCopyingLate(true)}>
          Copy late writes
        </Button>
      )}
      {maySync && (
        <Button
          variant="secondary"
          isDisabled={sync.pending}
          onPress={() => sync.send('/sync', { migrations: [row.id] })}
        >
          Sync now
        </Button>
      )}
      {actions.map(action => (
        <Button
          key={action}
          variant={action === 'approve' ? 'primary' : 'secondary'}
          onPress={() => setRequest({ action, scope: { migrations: [row.id] }, plan: row.plan })}
        >
          {action === 'resume' && missingRows ? 'Resume without the missing rows' : ACTIONS[action].verb}
        </Button>
      ))}
    </div>
  );
  return (
    <>
      {approval && <Turn approval={approval} mine={actions.includes('approve')} />}
      {approval?.version && <VersionOfPlan key={`${approval.version} ${approval.given.length}`} policy={row.policy} />}
      {approval?.sinceApproval && <SinceApproval diff={approval.sinceApproval} />}
      {approval?.approvedBefore && <Changes key={row.plan} id={row.id} withRules={!approval.sinceApproval} />}
      {next && row.phase !== 'approval' && <NextStepBox step={next} team={row.team} currentPage={row.id} />}
      {buttons}
      <RequestAlert problem={sync.problem} />
      {sync.value?.refused.map(({ migration, problem }) => (
        <ProblemAlert key={migration} problem={problem} />
      ))}
      {isCopyingLate && <LateCopy migrations={[row.id]} onClose={() => setCopyingLate(false)} />}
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
