import { Button, Checkbox, Text } from '@backstage/ui';
import type { RevertView } from '@skein/backstage-plugin-common';
import { useState } from 'react';
import { useRead } from '../api/hooks';
import { Await, ProblemAlert } from '../parts/problems';
import { Confirm } from './Confirm';

type RevertProps = { migration: string; effect: string };

/** Reverts a table together with the rest of its cut-over. */
export function Revert({ migration, effect }: RevertProps): JSX.Element {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <Button variant="secondary" onPress={() => setOpen(true)}>
        Revert
      </Button>
      {isOpen && <RevertQuestion migration={migration} effect={effect} onClose={() => setOpen(false)} />}
    </>
  );
}

function RevertQuestion({ migration, effect, onClose }: RevertProps & { onClose: () => void }): JSX.Element {
  const request = { migrations: [migration], others: 'revert' };
  const preview = useRead<RevertView>('/revert', { body: { ...request, dryRun: true } });
  // The code of the writes that were shown when the box was ticked. Any later write makes it void.
  const [giveUp, setGiveUp] = useState<string>();
  const shown = preview.value?.giveUp ?? undefined;
  const mayBegin = preview.value && !preview.value.problem && (!shown || giveUp === shown);
  const body = mayBegin ? { ...request, giveUp } : undefined;
  return (
    <Confirm verb="Revert" path="/revert" body={body} destructive onClose={onClose}>
      <Text as="p">{effect}</Text>
      <Await loaded={preview}>
        {({ tables, staying, refused, notes }) => (
          <>
            {refused.map(({ migration: id, problem }) => (
              <ProblemAlert key={id} title={problem.dataset ?? undefined} problem={problem} />
            ))}
            <ul>
              {tables.map(({ migration: id, dataset, target, loss }) => (
                <li key={id}>
                  {dataset}
                  {loss && (
                    <ul>
                      {loss.changes.map(change => (
                        <li key={change}>{change}</li>
                      ))}
                      {loss.tag && <li>{`kept under the tag ${loss.tag} of ${target}`}</li>}
                    </ul>
                  )}
                </li>
              ))}
            </ul>
            {staying.length > 0 && (
              <Text as="p">These tables are retired, and stay cut over: {staying.join(', ')}</Text>
            )}
            {notes?.map(note => (
              <Text as="p" key={note}>
                {note}
              </Text>
            ))}
          </>
        )}
      </Await>
      {shown && !preview.value?.problem && (
        <Checkbox isSelected={giveUp === shown} onChange={isSelected => setGiveUp(isSelected ? shown : undefined)}>
          Give up these writes. The old tables never get them.
        </Checkbox>
      )}
    </Confirm>
  );
}
