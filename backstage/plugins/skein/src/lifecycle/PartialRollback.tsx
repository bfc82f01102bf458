import { Button, Text, TextField } from '@backstage/ui';
import type { RollbackPreview } from '@skein/backstage-plugin-common';
import { useState } from 'react';
import { useRead } from '../api/hooks';
import { number } from '../parts/format';
import { Rows } from '../parts/layout';
import { Await } from '../parts/problems';
import styles from '../parts/styles.module.css';
import { Confirm } from './Confirm';

export function PartialRollback({ id }: { id: string }): JSX.Element {
  const [text, setText] = useState('');
  const [request, setRequest] = useState<object>();
  const name = text.trim();
  const isRound = /^\d+$/.test(name);
  return (
    <div className={styles.wrap}>
      <TextField
        aria-label="A partition, or the number of a round"
        placeholder="dt=2026-01-02, or a round"
        value={text}
        onChange={setText}
      />
      <Button
        variant="secondary"
        isDisabled={!name}
        onPress={() => setRequest(isRound ? { round: Number(name) } : { partitions: [name] })}
      >
        Undo its change
      </Button>
      <Button
        variant="secondary"
        isDisabled={!name || isRound}
        onPress={() => setRequest({ partitions: [name], remove: true })}
      >
        Take it out
      </Button>
      {request && (
        <Preview path={`/migrations/${id}/rollback`} request={request} onClose={() => setRequest(undefined)} />
      )}
    </div>
  );
}

function Preview({ path, request, onClose }: { path: string; request: object; onClose: () => void }): JSX.Element {
  const preview = useRead<RollbackPreview>(path, { body: { ...request, dryRun: true } });
  const rows = (count: number | null): string => (count === null ? '?' : number(count));
  return (
    <Confirm
      verb="Roll back"
      path={path}
      body={preview.value && { ...request, seen: preview.value.rounds }}
      destructive
      onClose={onClose}
    >
      <Text as="p">This is one commit. Rounds leave these partitions alone until the migration is resumed.</Text>
      <Await loaded={preview}>
        {({ partitions }) => (
          <Rows
            title="Partitions"
            heads={['Partition', 'Goes', 'Rows now', 'Rows afterwards']}
            rows={partitions.map(one => [
              one.partition,
              one.isRemoved ? 'out of the table' : `to before round ${one.beforeRound}`,
              rows(one.rowsNow),
              rows(one.rowsAfter),
            ])}
          />
        )}
      </Await>
    </Confirm>
  );
}
