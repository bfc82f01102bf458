import { Alert, Button, Dialog, DialogBody, DialogFooter, DialogHeader, Text, TextField } from '@backstage/ui';
import { type PortalAction, type ActionAnswer, type Preview, counted } from '@skein/backstage-plugin-common';
import { useState } from 'react';
import { useRead, useWrite } from '../api/hooks';
import { isDecision } from '../api/rights';
import { usePendingVersions, Version } from '../plan/Version';
import { bytes, number, sentence } from './format';
import { Stack } from './layout';
import { Await, ProblemAlert, RequestAlert } from './problems';
import styles from './styles.module.css';

const SHOWN = 8;

export const ACTIONS: Record<PortalAction, { verb: string; destructive?: boolean }> = {
  approve: { verb: 'Approve' },
  reject: { verb: 'Reject', destructive: true },
  pause: { verb: 'Pause' },
  resume: { verb: 'Resume' },
  retry: { verb: 'Retry' },
  cancel: { verb: 'Cancel', destructive: true },
  rollback: { verb: 'Roll back', destructive: true },
};

export type ActionRequest = {
  action: PortalAction;
  scope: { migrations: string[] } | { filter: Record<string, string> };
  /** The plan that the person has read. Skein refuses the decision if the plan is another by now. */
  plan?: string | null;
};

/** Shows what an action would do, and then does exactly that. */
export function ActionDialog({
  action,
  scope,
  plan,
  onClose,
}: ActionRequest & { onClose: (acted: boolean) => void }): JSX.Element {
  const { verb, destructive } = ACTIONS[action];
  const preview = useRead<Preview>('/actions/preview', { body: { action, ...scope } });
  const write = useWrite<ActionAnswer>();
  const [reason, setReason] = useState('');
  const seen = preview.value?.seen ?? [];
  const needsVersions = isDecision(action) && seen.length > 0;
  const versions = usePendingVersions(needsVersions);
  const mayConfirm = !write.value && seen.length > 0 && (!needsVersions || Boolean(versions.value));
  const close = (): void => onClose(Boolean(write.value));

  async function confirm(): Promise<void> {
    const answer = isDecision(action)
      ? await write.send('/decisions', {
          approve: action === 'approve',
          seen: seen.map(one => ({ ...one, plan: plan ?? one.plan })),
          reason,
        })
      : await write.send('/actions', { action, seen, reason });
    if (answer?.refused.length === 0) onClose(true);
  }

  return (
    <Dialog isOpen onOpenChange={close} width={560}>
      <DialogHeader>
        {preview.value
          ? `${verb} ${seen.length === 1 ? preview.value.datasets[0] : counted(seen.length, 'migration')}?`
          : verb}
      </DialogHeader>
      <DialogBody data-skein>
        <Stack>
          {write.value ? (
            <Outcome answer={write.value} />
          ) : (
            <Await loaded={preview}>{value => <Affected preview={value} />}</Await>
          )}
          {!write.value && needsVersions && (
            <Await loaded={versions}>
              {all =>
                all
                  .filter(({ policy }) => preview.value?.policies[policy])
                  .map(version => (
                    <Stack key={version.policy}>
                      <Version version={version} />
                      <Text as="p">
                        A decision on a plan of version {version.replaces} leaves version {version.generation} pending.
                      </Text>
                    </Stack>
                  ))
              }
            </Await>
          )}
          {mayConfirm && (
            <TextField label="Reason" secondaryLabel="for the audit log" value={reason} onChange={setReason} />
          )}
          <RequestAlert problem={write.problem} />
        </Stack>
      </DialogBody>
      <DialogFooter>
        <Button variant="secondary" onPress={close}>
          Go back
        </Button>
        {mayConfirm && (
          <Button destructive={destructive} isPending={write.pending} onPress={confirm}>
            {verb} {number(seen.length)}
          </Button>
        )}
      </DialogFooter>
    </Dialog>
  );
}

function Affected({ preview }: { preview: Preview }): JSX.Element {
  const more = preview.seen.length - SHOWN;
  return (
    <>
      {preview.seen.length > 0 && (
        <>
          <Text as="p">
            {preview.effect} Size of the sources: {bytes(preview.bytes)}.
          </Text>
          <ul className={styles.lines}>
            {preview.datasets.slice(0, SHOWN).map((dataset, index) => (
              <li key={index}>
                <Text>{dataset}</Text>
              </li>
            ))}
            {more > 0 && (
              <li>
                <Text>and {number(more)} more</Text>
              </li>
            )}
          </ul>
        </>
      )}
      {preview.stillMissing?.map(({ dataset, missingRows }, index) => (
        <Alert
          key={index}
          icon
          status="danger"
          title={`Resuming copies nothing, so ${dataset} stays without some rows`}
          description={sentence(missingRows.summary)}
        />
      ))}
      {preview.refused.map(({ count, problem, datasets }) => (
        <Alert
          key={problem.why}
          icon
          status="warning"
          title={`Skein leaves ${number(count)} alone: ${sentence(problem.why)}`}
          description={datasets.join(', ') + (count > datasets.length ? ', …' : '')}
        />
      ))}
    </>
  );
}

function Outcome({ answer: { done, refused } }: { answer: ActionAnswer }): JSX.Element {
  return (
    <>
      <Text as="p" role="alert">
        Accepted for {number(done)}. Skein refused {number(refused.length)}.
      </Text>
      {refused.map(({ migration, problem }) => (
        <ProblemAlert key={migration} title={problem.dataset ?? migration} problem={problem} />
      ))}
    </>
  );
}
