import { Checkbox, Text } from '@backstage/ui';
import type { CutoverView } from '@skein/backstage-plugin-common';
import { type ReactNode, useState } from 'react';
import { useRead } from '../api/hooks';
import { Disclosure, Rows } from '../parts/layout';
import { Await, ProblemAlert } from '../parts/problems';
import { SlotAndPulls } from './ApproveCutover';
import { Confirm } from './Confirm';
import { CutoverSteps } from './CutoverProgress';
import { Readiness } from './Readiness';
import { useCommits } from './ScannedCode';

type Props = { migrations: string[]; onClose: () => void; children?: ReactNode };

/** Shows the dry run of a cut-over, and requests it once the person confirms. */
export function CutoverRequest({ migrations, onClose, children }: Props): JSX.Element {
  const [acceptedWindow, setAcceptedWindow] = useState<string>();
  const request = { migrations, acceptedWindow };
  // The preview asks about the writers, so they do not refuse it.
  const preview = useRead<CutoverView>('/cutovers', { body: { ...request, dryRun: true, ignoreWriters: true } });
  const [ignoreWriters, setIgnoreWriters] = useState(false);
  const writers = preview.value?.unmovedWriters ?? [];
  const shownWindow = preview.value ? preview.value.window : acceptedWindow;
  const mayBegin = preview.value && !preview.value.problem && (writers.length === 0 || ignoreWriters);
  const { question, answer } = useCommits(preview.value?.scans);
  const body = mayBegin && answer ? { ...request, ...answer, ignoreWriters } : undefined;
  return (
    <Confirm verb="Cut over" path="/cutovers" body={body} onClose={onClose}>
      {children}
      <Await loaded={preview}>
        {cutover => (
          <>
            {cutover.problem && <ProblemAlert problem={cutover.problem} />}
            <Readiness items={cutover.readiness} />
            <SlotAndPulls cutover={cutover} />
            <Disclosure title="Steps and tables" startsOpen={!children}>
              <CutoverSteps cutover={cutover} />
            </Disclosure>
          </>
        )}
      </Await>
      {question}
      {shownWindow && (
        <Checkbox
          isSelected={acceptedWindow === shownWindow}
          onChange={isSelected => setAcceptedWindow(isSelected ? shownWindow : undefined)}
        >
          Cut over without the partitions outside the window {shownWindow}
        </Checkbox>
      )}
      {writers.length > 0 && (
        <>
          <Rows title="Writers that have not moved" heads={['Writer']} rows={writers.map(writer => [writer])} />
          <Text as="p">Stop each job before you merge its edit, and start it only after the cut-over.</Text>
          <Checkbox isSelected={ignoreWriters} onChange={setIgnoreWriters}>
            Cut over although they write the old table
          </Checkbox>
        </>
      )}
    </Confirm>
  );
}
