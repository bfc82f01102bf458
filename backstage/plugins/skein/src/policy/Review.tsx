import { useRouteRef } from '@backstage/core-plugin-api';
import {
  Accordion,
  AccordionGroup,
  AccordionPanel,
  AccordionTrigger,
  Alert,
  Button,
  Text,
  TextField,
} from '@backstage/ui';
import { type ApplyAnswer, counted, type PolicyPreview, withQuery } from '@skein/backstage-plugin-common';
import { useState } from 'react';
import { useNavigate } from 'react-router-dom';
import { useWrite } from '../api/hooks';
import { bytes, number } from '../parts/format';
import { Section } from '../parts/layout';
import { PlanView } from '../parts/PlanView';
import { ProblemAlert, RequestAlert, Warnings } from '../parts/problems';
import { SampleRows } from '../parts/SampleRows';
import styles from '../parts/styles.module.css';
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
        <Button variant="secondary" isDisabled={missing.length > 0} onPress={() => setTried(policy)}>
          Try on sample rows
        </Button>
        <Text color="secondary" role="status">
          {missing.length > 0 && `Still missing: ${missing.join(', ')}. `}
          {preview ? summaryOf(preview) : 'Planning records nothing and moves no data.'}
        </Text>
      </div>
      {tried === policy && <SampleRows path="/preview?rows=4" body={{ policy }} />}
      <RequestAlert problem={plan.problem} />
      {preview && (
        <>
          <Warnings warnings={preview.warnings} />
          <Plans preview={preview} />
          <div className={styles.fields}>
            <TextField label="Reason" secondaryLabel="for the audit log" value={reason} onChange={setReason} />
            <div>
              <Button destructive={preview.replaces} isPending={apply.pending} onPress={submit}>
                {preview.replaces ? 'Replace the policy' : 'Submit'}
              </Button>
            </div>
          </div>
          <RequestAlert problem={apply.problem} />
        </>
      )}
    </Section>
  );
}

function summaryOf({ totals, plans, refusals, warnings }: PolicyPreview): string {
  const [kept, hidden] = [
    (warnings.length > 0 ? 0 : totals.settled) + totals.unchanged,
    totals.ready + totals.refused - plans.length - refusals.length,
  ];
  return [
    `${counted(totals.ready, 'table')} can be migrated (${bytes(totals.bytes)}).`,
    totals.refused > 0 ? `${number(totals.refused)} cannot, and would go into quarantine.` : '',
    kept > 0 ? `Nothing changes for ${number(kept)}.` : '',
    hidden > 0 ? `The list leaves out ${number(hidden)}.` : '',
  ].join(' ');
}

function Plans({ preview: { policy, replaces, plans, refusals } }: { preview: PolicyPreview }): JSX.Element {
  return (
    <>
      {refusals.flatMap(({ dataset, problems }) =>
        problems.map((problem, index) => (
          <ProblemAlert key={`${dataset} ${index}`} title={dataset} problem={problem} />
        )),
      )}
      <AccordionGroup>
        {plans.map(plan => (
          <Accordion key={plan.source.dataset}>
            <AccordionTrigger
              title={`${plan.source.dataset} → ${plan.target.name}`}
              subtitle={`${plan.strategy.kind}, ${counted(plan.notes.length, 'note')}`}
            />
            <AccordionPanel>
              <PlanView plan={plan} />
            </AccordionPanel>
          </Accordion>
        ))}
      </AccordionGroup>
      {replaces && (
        <Alert
          icon
          status="warning"
          title={`The policy ${policy} exists`}
          description="Replacing it cancels its unpublished migrations that change or are not chosen here. To keep it, choose another name."
        />
      )}
    </>
  );
}
