import { useRouteRef } from '@backstage/core-plugin-api';
import { Alert, Button, Link, Text, TextField } from '@backstage/ui';
import { type ApplyAnswer, counted, type PolicyPreview, withQuery } from '@skein/backstage-plugin-common';
import { useState } from 'react';
import { useNavigate } from 'react-router-dom';
import { useWrite } from '../api/hooks';
import { TimestampAdvice } from '../lifecycle/Readiness';
import { bytes, number } from '../parts/format';
import { Disclosure, Section, Stack } from '../parts/layout';
import { ProblemAlert, RequestAlert, Warnings } from '../parts/problems';
import { SampleRows } from '../parts/SampleRows';
import styles from '../parts/styles.module.css';
import { Diff, groupTitle, PlanChanges, TableNames } from '../plan/Diff';
import { PlanView } from '../plan/PlanView';
import { ChangedKeys } from '../plan/Version';
import { rootRouteRef } from '../routes';

/** The stored version that a draft changes. */
export type EditBase = {
  policy: string;
  version: number;
  /** Replaces the draft with one that has the later changes, and names their version as its base. */
  onMerge: (merged: string) => void;
};

type ReviewProps = { policy: string; missing: string[]; base?: EditBase };

/** Only a policy whose plans are on the screen can be submitted. Without a base, or under another name, it must be new. */
export function Review({ policy, missing, base }: ReviewProps): JSX.Element {
  const root = useRouteRef(rootRouteRef)();
  const navigate = useNavigate();
  const plan = useWrite<PolicyPreview>();
  const apply = useWrite<ApplyAnswer>();
  const [planned, setPlanned] = useState<string>();
  const [tried, setTried] = useState<string>();
  const [submitted, setSubmitted] = useState<string>();
  const [reason, setReason] = useState('');
  const preview = planned === policy ? plan.value : undefined;
  const baseVersion = base && base.policy === preview?.policy ? base.version : 0;
  const isTaken = baseVersion === 0 && Boolean(preview?.version);
  // A refusal, and the merged document in it, belong to the draft that was sent.
  const refusal = submitted === policy ? apply.problem : undefined;
  const conflict = refusal?.conflict;

  function showPlans(document: string): void {
    setPlanned(document);
    void plan.send('/plan', { policy: document });
  }

  function merge(): void {
    if (!conflict?.merged) return;
    base?.onMerge(conflict.merged);
    showPlans(conflict.merged);
  }

  async function submit(): Promise<void> {
    setSubmitted(policy);
    const answer = await apply.send('/policies', { policy, reason, baseVersion });
    if (answer) navigate(withQuery(root, { policy: answer.policy }));
  }

  return (
    <Section title="Plans">
      <div className={styles.wrap}>
        <Button
          variant={preview ? 'secondary' : 'primary'}
          isDisabled={missing.length > 0}
          isPending={plan.pending}
          onPress={() => showPlans(policy)}
        >
          Show plans
        </Button>
        {!preview?.groups.length && (
          <Button variant="secondary" isDisabled={missing.length > 0} onPress={() => setTried(policy)}>
            Try on sample rows
          </Button>
        )}
        <Text color="secondary" role="status">
          {missing.length > 0 && `Still missing: ${missing.join(', ')}. `}
          {preview ? summaryOf(preview) : 'Planning records nothing and moves no data.'}
        </Text>
      </div>
      {tried === policy && !preview?.groups.length && <SampleRows path="/preview?rows=4" body={{ policy }} />}
      <RequestAlert problem={plan.problem} />
      {preview && (
        <>
          <Warnings warnings={preview.warnings} />
          {!isTaken && <Plans preview={preview} document={policy} />}
          {isTaken && (
            <Alert
              icon
              status="danger"
              title={`The policy ${preview.policy} exists`}
              description={
                <>
                  Choose another name, or{' '}
                  <Link href={`${root}/policies/${preview.policy}/change`}>change that policy</Link>.
                </>
              }
            />
          )}
          <div className={styles.fields}>
            <TextField
              label="Reason"
              secondaryLabel="for the approvers and the audit log"
              value={reason}
              onChange={setReason}
            />
            <div>
              <Button
                variant={conflict ? 'secondary' : 'primary'}
                isDisabled={isTaken}
                isPending={apply.pending}
                onPress={submit}
              >
                Submit
              </Button>
            </div>
          </div>
          <RequestAlert problem={refusal} />
          {conflict?.merged && (
            <div>
              <Button onPress={merge}>Add these changes to my draft</Button>
            </div>
          )}
          {preview.plans.length > 0 && (
            <Disclosure
              title={`Notes, columns and SQL of ${counted(preview.plans.length, 'table')}`}
              startsOpen={preview.groups.length === 0}
            >
              {preview.plans.map(one => (
                <Disclosure key={one.source.dataset} title={`${one.source.dataset} → ${one.target.name}`}>
                  <PlanView plan={one} />
                </Disclosure>
              ))}
            </Disclosure>
          )}
        </>
      )}
    </Section>
  );
}

function summaryOf({ totals, plans, groups, refusals, warnings }: PolicyPreview): string {
  const kept = (warnings.length > 0 ? 0 : totals.settled) + totals.unchanged;
  const hidden = totals.refused - refusals.length + (groups.length > 0 ? 0 : totals.ready - plans.length);
  return [
    totals.ready + totals.refused > 0
      ? `${counted(totals.ready, 'table')} can be migrated (${bytes(totals.bytes)}).`
      : 'No table needs a first plan.',
    totals.refused > 0 ? `${number(totals.refused)} cannot, and would go into quarantine.` : '',
    kept > 0 ? `Nothing changes for ${number(kept)}.` : '',
    hidden > 0 ? `The list leaves out ${number(hidden)}.` : '',
  ].join(' ');
}

function Plans({ preview, document }: { preview: PolicyPreview; document: string }): JSX.Element {
  const { pending, groups, published, readiness, refusals } = preview;
  return (
    <>
      {refusals.flatMap(({ dataset, problems }) =>
        problems.map((problem, index) => (
          <ProblemAlert key={`${dataset} ${index}`} title={dataset} problem={problem} />
        )),
      )}
      {groups.map(({ diff, tables }, index) => (
        <Stack key={tables[0]}>
          <Text as="p" weight="bold">
            {groupTitle(tables.length)}
          </Text>
          <TableNames names={tables} />
          <Diff diff={diff} />
          <Disclosure title="Sample rows" startsOpen={index === 0}>
            <SampleRows path={withQuery('/preview', { dataset: tables[0], rows: 4 })} body={{ policy: document }} />
          </Disclosure>
        </Stack>
      ))}
      {published.map(({ dataset, changes }, index) => (
        <Disclosure key={dataset} title={`${dataset} is published with other rules`} startsOpen={index === 0}>
          <PlanChanges title="Compared with the plan that made its rows" changes={changes} />
        </Disclosure>
      ))}
      {groups.length > 0 && <TimestampAdvice items={readiness} />}
      {pending && (
        <>
          <Text as="p" weight="bold">
            These changes to the version in force will wait for an approval
          </Text>
          <ChangedKeys diff={pending} />
        </>
      )}
    </>
  );
}
