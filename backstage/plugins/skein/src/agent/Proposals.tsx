import { useRouteRef } from '@backstage/core-plugin-api';
import { Alert, Button, Container, Header, Link, Select, Text, TextField } from '@backstage/ui';
import {
  counted,
  type Page,
  type PolicyRow,
  type ProposalDetail,
  type ProposalEffect,
  type ProposalRow,
} from '@skein/backstage-plugin-common';
import { useState } from 'react';
import { useNavigate, useParams } from 'react-router-dom';
import { useRead, useWrite } from '../api/hooks';
import { useRights } from '../api/rights';
import { Ask } from '../lifecycle/Confirm';
import { PolicyStep } from '../next/PolicyStep';
import { time } from '../parts/format';
import { Code, Facts, Prose, Rows, Section, Stack } from '../parts/layout';
import { Await, ProblemAlert, RequestAlert } from '../parts/problems';
import { RowsTable } from '../parts/SampleRows';
import styles from '../parts/styles.module.css';
import { rootRouteRef } from '../routes';

const EFFECTS: Record<ProposalEffect, [string, 'success' | 'warning' | 'danger']> = {
  lossless: ['Lossless', 'success'],
  changesValues: ['Changes values', 'warning'],
  loses: ['Drops or loosens', 'danger'],
};
const NAMED_TABLES = 30;

function effectOf({ effect }: ProposalRow): [string, 'success' | 'warning' | 'danger' | 'info'] {
  if (!effect) return ['No change', 'info'];
  // A newer Skein may know more effects.
  return EFFECTS[effect] ?? [effect, 'danger'];
}

function isRisky(row: ProposalRow): boolean {
  return effectOf(row)[1] === 'danger';
}

export function ProposalsPage(): JSX.Element {
  const root = useRouteRef(rootRouteRef)();
  const { mayApply } = useRights();
  const proposals = useRead<ProposalRow[]>('/proposals', { live: true });
  return (
    <>
      <Header title="The agent's proposals" />
      <Container>
        <Stack>
          {mayApply && <Wish root={root} />}
          <Section title="Proposals">
            <Await loaded={proposals}>
              {rows => (
                <Rows
                  title="Open proposals"
                  heads={['Proposal', 'Effect', 'Tables', 'Policy']}
                  rows={rows.map(row => [
                    <Link key={row.number} href={`${root}/proposals/${row.number}`}>
                      {row.summary}
                    </Link>,
                    effectOf(row)[0],
                    row.tables.length === 1 ? row.tables[0] : counted(row.tables.length, 'table'),
                    row.policy,
                  ])}
                />
              )}
            </Await>
          </Section>
        </Stack>
      </Container>
    </>
  );
}

function Wish({ root }: { root: string }): JSX.Element {
  const navigate = useNavigate();
  const names = useRead<Page<PolicyRow>>('/policies?limit=1000').value?.items.map(({ name }) => name) ?? [];
  const [chosen, setChosen] = useState<string>();
  const [wish, setWish] = useState('');
  const write = useWrite<ProposalRow[]>();
  const policy = chosen ?? names[0];

  async function ask(): Promise<void> {
    const rows = await write.send('/proposals', { policy, wish });
    if (rows?.length === 1) navigate(`${root}/proposals/${rows[0].number}`);
  }

  return (
    <Section title="Ask the agent">
      <div className={styles.fields}>
        <Select
          label="Policy"
          options={names.map(name => ({ value: name, label: name }))}
          value={policy ?? null}
          onChange={key => setChosen(String(key))}
        />
        <TextField
          label="What should change?"
          secondaryLabel="empty for suggestions"
          placeholder="lower-case e-mails, redact ssn"
          value={wish}
          onChange={setWish}
        />
        <div>
          <Button isDisabled={!policy} isPending={write.pending} onPress={ask}>
            Ask
          </Button>
        </div>
      </div>
      {write.value && <Text role="status">The agent has made {counted(write.value.length, 'proposal')}.</Text>}
      <RequestAlert problem={write.problem} />
    </Section>
  );
}

export function ProposalPage(): JSX.Element {
  const { number } = useParams();
  // Each read of a proposal reads sample rows, so only the list is polled, and tells when to read it again.
  const listed = useRead<ProposalRow[]>('/proposals', { live: true });
  const state = listed.value?.find(row => String(row.number) === number)?.state;
  return (
    <>
      <Header title={`Proposal ${number}`} />
      <Container>
        <Await loaded={listed}>{() => <Proposal key={state} path={`/proposals/${number}`} />}</Await>
      </Container>
    </>
  );
}

function Lines({ title, lines }: { title: string; lines: string[] }): JSX.Element | null {
  if (lines.length === 0) return null;
  return (
    <Section title={title}>
      <ul className={styles.lines}>
        {lines.map(line => (
          <li key={line}>
            <Text>
              <Prose>{line}</Prose>
            </Text>
          </li>
        ))}
      </ul>
    </Section>
  );
}

function Proposal({ path }: { path: string }): JSX.Element {
  const rights = useRights();
  return (
    <Await loaded={useRead<ProposalDetail>(path)}>
      {({ row, body, generation, replanned, rows, trouble }) => (
        <Stack>
          <Alert
            icon
            status={effectOf(row)[1]}
            title={row.state === 'working' ? 'The agent is working on it' : effectOf(row)[0]}
            description={<Prose>{row.summary}</Prose>}
          />
          {row.state === 'accepted' && <PolicyStep policy={row.policy} />}
          <Section title="About">
            <Facts
              facts={{
                Policy: row.policy,
                Made: `${time(row.atMillis)} by ${row.model ? `the model ${row.model}` : "the agent's rules"}`,
                State: row.decidedBy ? `${row.state} by ${row.decidedBy}` : row.state,
                Tables: row.tables.slice(0, NAMED_TABLES).join(', ') + (row.tables.length > NAMED_TABLES ? ', …' : ''),
                Wish: body.wish,
                Problem: body.problem && `${body.problem.code}: ${body.problem.why}`,
                'What to do': body.next,
              }}
            />
            {row.state === 'open' && rights.mayApply && rights.may('retry', row.team) && (
              <div className={styles.wrap}>
                {generation && (
                  <Ask isPrimary verb="Accept" path={`${path}/accept`} body={{ generation }} destructive={isRisky(row)}>
                    <Text as="p">
                      {effectOf(row)[0]}: {row.summary}. This makes a new version of the policy, which needs the same
                      approval as any other.
                      {replanned > 0 && ` It plans ${counted(replanned, 'other table')} again.`}
                    </Text>
                  </Ask>
                )}
                <Ask verb="Dismiss" path={`${path}/dismiss`} body={{}}>
                  <Text as="p">The agent makes no other proposal for these tables and this cause.</Text>
                </Ask>
              </div>
            )}
          </Section>
          {trouble && <ProblemAlert problem={trouble} />}
          <Lines title="Please confirm" lines={body.doubts} />
          {body.diff && (
            <Section title="Change of the policy">
              <Code>{body.diff}</Code>
              {rows && <RowsTable preview={rows} />}
            </Section>
          )}
          <Lines title="Found" lines={body.findings} />
          <Lines title="Verified" lines={body.verified} />
          <Lines title="Not verified" lines={body.unverified} />
          {body.exchanges.map(({ sent, reply, outcome }, index) => (
            <details key={index}>
              <summary>
                <Text>
                  Call {index + 1} to the model: {outcome}
                </Text>
              </summary>
              <Code>{sent}</Code>
              <Code>{reply}</Code>
            </details>
          ))}
        </Stack>
      )}
    </Await>
  );
}
