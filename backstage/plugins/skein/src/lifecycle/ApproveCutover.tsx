import { Text } from '@backstage/ui';
import type { CutoverView } from '@skein/backstage-plugin-common';
import type { ReactNode } from 'react';
import { useRead } from '../api/hooks';
import { time } from '../parts/format';
import { Rows } from '../parts/layout';
import { Commit, WebLink } from '../parts/links';
import { Await } from '../parts/problems';
import { Confirm } from './Confirm';
import { ScannedCode } from './ScannedCode';

/** The slot and the pull requests, which an approval covers beside the tables. */
export function SlotAndPulls({ cutover }: { cutover: CutoverView }): JSX.Element {
  const { slot, pullRequests = [], settings } = cutover;
  return (
    <>
      {slot && (
        <Text as="p">
          Its time slot is from {time(slot.beginsMillis)} to {time(slot.endsMillis)}.
        </Text>
      )}
      {pullRequests.length > 0 && (
        <>
          <Rows
            title="Pull requests"
            heads={['Repository', 'Pull request', 'Commit']}
            rows={pullRequests.map(({ repository, url, commit }) => [
              repository,
              <WebLink url={url}>{url}</WebLink>,
              <Commit id={commit} />,
            ])}
          />
          <Text as="p">
            {settings.merges ? 'Skein merges' : 'People merge'} these commits after the tables are cut over, while the
            writers are stopped.
          </Text>
        </>
      )}
    </>
  );
}

type Props = { number: number; verb: string; onClose: () => void; children: ReactNode };

/** Reads the cut-over once, and sends the ids of the code that it shows, so that a newer commit is refused. */
export function ApproveCutover({ number, verb, onClose, children }: Props): JSX.Element {
  const loaded = useRead<CutoverView>(`/cutovers/${number}`);
  const confirmed = loaded.value?.scans.map(scan => scan.id);
  const body = confirmed && { decision: 'approve', commits: { confirmed } };
  return (
    <Confirm verb={verb} path={`/cutovers/${number}/decision`} body={body} onClose={onClose}>
      {children}
      <Await loaded={loaded}>
        {cutover => (
          <>
            <SlotAndPulls cutover={cutover} />
            <ScannedCode scans={cutover.scans} />
          </>
        )}
      </Await>
    </Confirm>
  );
}
