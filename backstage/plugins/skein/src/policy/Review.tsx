import { useRouteRef } from '@backstage/core-plugin-api';
import { Alert, Button, Text, TextField } from '@backstage/ui';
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

/** Only a policy whose plans are on the screen can be submitted. */
export function Review({ policy, missing }: { policy: string; missing: string[] }): JSX.Element {
  const root = useRouteRef(rootRouteRef)();
  const navigate = useNavigate();
  const plan = useWrite<PolicyPreview>();
  const apply = useWrite<ApplyAnswer>();
  const [planned, setPlanned] = useState<string>();
  const [tried, setTried] = useState<string>();
  const [reason, setReason] = useState('');
  const preview = planned === policy ? plan.value : undefined;

  async function submit(): Promise<void> {
    const answer = await apply.send('/policies', { policy, reason });
    if (answer) navigate(withQuery(root, { policy: answer.policy }));
  }

  return (
    <Section title="Plans">
      <div className={styles.wrap}>
        <Button
          variant={preview ? 'secondary' : 'primary'}
          isDisabled={missing.length > 0}
          isPending={plan.pending}
          onPress={() => {
            setPlanned(policy);
            void plan.send('/plan', { policy });
          }}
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
          <Plans preview={preview} document={policy} />
          <div className={styles.fields}>
            <TextField label="Reason" secondaryLabel="for the audit log" value={reason} onChange={setReason} />
            <div>
              <Button destructive={preview.replaces} isPending={apply.pending} onPress={submit}>
                {preview.replaces ? 'Replace the policy' : 'Submit'}
              </Button>
            </div>
          </div>
          <RequestAlert problem={apply.problem} />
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
  const { policy, replaces, amends, pending, groups, published, readiness, refusals } = preview;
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
      {replaces && (
        <Alert
          icon
          status="warning"
          title={
            amends
              ? `This replaces version ${amends} of ${policy}, which waits for an approval`
              : `The policy ${policy} exists`
          }
          description="Replacing it cancels its unpublished migrations that change or are not chosen here. To keep it, choose another name."
        />
      )}
    </>
  );
}
