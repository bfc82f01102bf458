import { Button, Dialog, DialogBody, DialogFooter, DialogHeader, Text, TextField } from '@backstage/ui';
import type { ActionAnswer } from '@skein/backstage-plugin-common';
import { type ReactNode, useState } from 'react';
import { useWrite } from '../api/hooks';
import { Stack } from '../parts/layout';
import { ProblemAlert, RequestAlert } from '../parts/problems';

export type Question = {
  verb: string;
  path: string;
  /** The request without its reason. Absent while there is nothing to confirm. */
  body?: object;
  takesReason?: boolean;
  destructive?: boolean;
  onDone?: () => void;
  children: ReactNode;
};

/** Shows what a request does, and sends it once the person confirms. */
export function Confirm({
  verb,
  path,
  body,
  takesReason = true,
  destructive,
  onDone,
  children,
  onClose,
}: Question & { onClose: () => void }): JSX.Element {
  const write = useWrite<Partial<ActionAnswer>>();
  const [reason, setReason] = useState('');
  async function confirm(): Promise<void> {
    const answer = await write.send(path, { ...body, ...(takesReason && { reason }) });
    if (!answer || answer.refused?.length || answer.versions?.some(({ refused }) => refused)) return;
    onClose();
    onDone?.();
  }
  return (
    <Dialog isOpen onOpenChange={onClose} width={720}>
      <DialogHeader>{verb}?</DialogHeader>
      <DialogBody data-skein>
        <Stack>
          {children}
          {body && takesReason && (
            <TextField label="Reason" secondaryLabel="for the audit log" value={reason} onChange={setReason} />
          )}
          <RequestAlert problem={write.problem} />
          {write.value?.versions?.map(({ policy, refused, summary }) =>
            refused ? (
              <ProblemAlert key={policy} problem={refused} />
            ) : (
              <Text as="p" key={policy}>
                {summary}
              </Text>
            ),
          )}
          {write.value?.refused?.map(({ migration, problem }) => (
            <ProblemAlert key={migration} title={problem.dataset ?? undefined} problem={problem} />
          ))}
        </Stack>
      </DialogBody>
      <DialogFooter>
        <Button variant="secondary" onPress={onClose}>
          Go back
        </Button>
        {body && (
          <Button destructive={destructive} isPending={write.pending} onPress={confirm}>
            {verb}
          </Button>
        )}
      </DialogFooter>
    </Dialog>
  );
}

/** A button that asks its question. */
export function Ask({ isPrimary, ...question }: Question & { isPrimary?: boolean }): JSX.Element {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <Button variant={isPrimary ? 'primary' : 'secondary'} onPress={() => setOpen(true)}>
        {question.verb}
      </Button>
      {isOpen && <Confirm {...question} onClose={() => setOpen(false)} />}
    </>
  );
}
