import { TextField } from '@backstage/ui';
import { type ReactNode, useState } from 'react';
import { Confirm } from './Confirm';

/** Asks before the late writes are copied. A refusal can demand that a partition is named. */
export function LateCopy({
  migrations,
  onClose,
  children,
}: {
  migrations: string[];
  onClose: () => void;
  children: ReactNode;
}): JSX.Element {
  const [partition, setPartition] = useState('');
  const partitions = [partition.trim()].filter(Boolean);
  return (
    <Confirm verb="Copy late writes" path="/late" body={{ migrations, partitions }} onClose={onClose}>
      {children}
      {migrations.length === 1 && (
        <TextField label="Only this partition" placeholder="dt=2026-01-02" value={partition} onChange={setPartition} />
      )}
    </Confirm>
  );
}
