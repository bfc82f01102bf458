import { Alert, Button, Text } from '@backstage/ui';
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
import { Ask } from '../lifecycle/Confirm';
import { ActionDialog, type ActionRequest, ACTIONS } from '../parts/ActionDialog';
import { sentence, withNames } from '../parts/format';
import { Rows } from '../parts/layout';
import { Await, ProblemAlert, RequestAlert } from '../parts/problems';
import styles from '../parts/styles.module.css';

/** Whose turn it is, and the buttons for what this person may do now. */
export function Actions({ detail: { row, allowed, withoutRounds } }: { detail: MigrationDetail }): JSX.Element {
  const rights = useRights();
  const approval = useRead<ApprovalRow | null>(
    row.phase === 'approval' ? `/migrations/${row.id}/approval` : undefined,
    {
      live: true,
    },
  ).value;
  const [request, setRequest] = useState<ActionRequest>();
  const sync = useWrite<ActionAnswer>();
  const maySync =
    row.phase === 'committed' && !withoutRounds && !row.follow?.handover && rights.may('resume', row.team);
  const missingRows = row.follow?.missingRows;
  // A node of an earlier release reports late writes only by its pause.
  const hasLateWrites = Boolean(missingRows) || row.problem === 'LATE_WRITE';
  const mayCopyLate = hasLateWrites && rights.may('resume', row.team);
  const decisions: PortalAction[] = [];
  if (approval && !approval.refused) decisions.push('approve');
  if (approval?.mayReject) decisions.push('reject');
  const actions = [...decisions, ...allowed].filter(action => action in ACTIONS && rights.may(action, row.team));
  return (
    <>
      {approval && <Turn approval={approval} mine={actions.includes('approve')} />}
      {approval?.approvedBefore && <Changes key={row.plan} id={row.id} />}
      {(actions.length > 0 || maySync || mayCopyLate) && (
        <div className={styles.wrap}>
          {mayCopyLate && (
            <Ask verb="Copy late writes" path="/late" body={{ migrations: [row.id] }} isPrimary>
              <Text as="p">
                Partitions of the old table that got new files are copied and proved. Skein refuses this if the writers
                of the new table have changed one of them.
              </Text>
            </Ask>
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
      )}
      <RequestAlert problem={sync.problem} />
      {sync.value?.refused.map(({ migration, problem }) => (
        <ProblemAlert key={migration} problem={problem} />
      ))}
      {request && <ActionDialog {...request} onClose={() => setRequest(undefined)} />}
    </>
  );
}

function Turn({
  approval: { submittedBy, wanted, given, refused },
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
          ...given.map(({ by }) => `${by} has approved it.`),
          refused ? `Skein would refuse yours: ${sentence(refused.why)}` : '',
        ].join(' '),
      )}
    />
  );
}

function Changes({ id }: { id: string }): JSX.Element {
  return (
    <Await loaded={useRead<PlanDifference>(`/migrations/${id}/difference`)}>
      {({ changes, partitions }) => (
        <Rows
          title="Changes since the plan that was last approved"
          heads={['What', 'Before', 'Now']}
          rows={[
            ...changes.map(({ part, name, before, after }) => [`${part} ${name}`, before ?? '–', after ?? '–']),
            ...Object.entries(partitions ?? {}).flatMap(([change, names]) =>
              names.map(name => [`partition ${name}`, '–', change]),
            ),
          ]}
        />
      )}
    </Await>
  );
}
