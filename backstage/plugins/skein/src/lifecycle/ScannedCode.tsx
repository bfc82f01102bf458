// The scanned commits on which a cut-over relies, and their confirmation by a person.
import { Checkbox } from '@backstage/ui';
import type { CutoverView, JudgedScan } from '@skein/backstage-plugin-common';
import { type ReactNode, useState } from 'react';
import { useRead } from '../api/hooks';
import { Rows } from '../parts/layout';
import { Await } from '../parts/problems';
import { Confirm } from './Confirm';

export function ScannedCode({ scans }: { scans: JudgedScan[] }): JSX.Element | null {
  if (scans.length === 0) return null;
  return <Rows title="Scanned code" heads={['Repository']} rows={scans.map(scan => [scan.summary])} />;
}

/** The question about the commits, and the fields of the request once it is answered. The fleet checks followed repositories itself. */
export function useCommits(scans: JudgedScan[] = []): { question: JSX.Element; answer?: object } {
  const ids = scans.filter(scan => !scan.isFollowed).map(scan => scan.id);
  const [confirmed, setConfirmed] = useState<string[]>([]);
  const isConfirmed = ids.every(id => confirmed.includes(id));
  const question = (
    <>
      <ScannedCode scans={scans} />
      {ids.length > 0 && (
        <Checkbox isSelected={isConfirmed} onChange={isSelected => setConfirmed(isSelected ? ids : [])}>
          This is the code that will run, and there is no newer commit
        </Checkbox>
      )}
    </>
  );
  if (ids.length === 0) return { question, answer: {} };
  return { question, answer: isConfirmed ? { commits: { confirmed } } : undefined };
}

type Props = { number: number; verb: string; onClose: () => void; children: ReactNode };

/** Confirms that the writers of a cut-over are stopped. */
export function ConfirmWriters({ number, verb, onClose, children }: Props): JSX.Element {
  const cutover = useRead<CutoverView>(`/cutovers/${number}`);
  const { question, answer } = useCommits(cutover.value?.scans);
  const body = cutover.value && answer && { decision: 'confirm', ...answer };
  return (
    <Confirm verb={verb} path={`/cutovers/${number}/decision`} body={body} onClose={onClose}>
      {children}
      <Await loaded={cutover}>{() => question}</Await>
    </Confirm>
  );
}
