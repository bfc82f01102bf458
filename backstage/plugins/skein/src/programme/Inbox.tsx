import { useRouteRef } from '@backstage/core-plugin-api';
import { Container, Header, Link, Tab, TabList, TabPanel, Tabs } from '@backstage/ui';
import type { InboxItem } from '@skein/backstage-plugin-common';
import { useRead } from '../api/hooks';
import { pageOf } from '../next/kinds';
import { duration, withNames } from '../parts/format';
import { Detail, Prose, Rows, Section } from '../parts/layout';
import { Await } from '../parts/problems';
import styles from '../parts/styles.module.css';
import { rootRouteRef } from '../routes';
import { Question } from './Question';

const FILTERS: Record<string, (item: InboxItem) => boolean> = {
  All: () => true,
  Approvals: ({ kind, next }) => kind === 'approval' || next?.kind === 'approveCutover',
  Code: ({ kind }) => kind === 'codeQuestion' || kind === 'repository',
  Quarantine: ({ kind }) => kind === 'quarantined',
  Proposals: ({ kind, next }) => kind === 'proposal' || Boolean(next?.proposal),
};

export function InboxPage(): JSX.Element {
  const root = useRouteRef(rootRouteRef)();
  const tags = [
    { label: 'All migrations', href: root },
    { label: 'Ask the agent', href: `${root}/proposals` },
  ];
  return (
    <>
      <Header title="Inbox" tags={tags} />
      <Container>
        <Await loaded={useRead<InboxItem[]>('/inbox', { live: true })}>
          {items => (
            <Tabs>
              <TabList aria-label="Filters">
                {Object.keys(FILTERS).map(name => (
                  <Tab key={name} id={name}>
                    {name}
                  </Tab>
                ))}
              </TabList>
              {Object.entries(FILTERS).map(([name, matches]) => (
                <TabPanel key={name} id={name} style={{ paddingInline: 0 }}>
                  <Waiting root={root} items={items.filter(matches)} />
                </TabPanel>
              ))}
            </Tabs>
          )}
        </Await>
      </Container>
    </>
  );
}

function Waiting({ root, items }: { root: string; items: InboxItem[] }): JSX.Element {
  return (
    <Section title="Needs a person">
      <InboxRows title="Waits for you" root={root} items={items.filter(item => item.isMine)} />
      <InboxRows title="Waits for others" root={root} items={items.filter(item => !item.isMine)} />
    </Section>
  );
}

function addressOf(root: string, { kind, cutover, query, policy, example }: InboxItem): string {
  if (kind === 'approval' && !example) return `${root}/approvals/${encodeURIComponent(policy)}`;
  if (kind === 'proposal') return `${root}/proposals`;
  return kind === 'cutover' && cutover ? `${root}/cutovers/${cutover}` : `${root}?${query}`;
}

/** Leads to the page that has the step's button. */
function NextLink({ root, item }: { root: string; item: InboxItem }): JSX.Element | null {
  if (!item.next) return null;
  const page = pageOf(item.next) ?? item.next.migration;
  return <Link href={page ? `${root}/${page}` : addressOf(root, item)}>{item.next.label}</Link>;
}

export function InboxRows({ title, root, items }: { title: string; root: string; items: InboxItem[] }): JSX.Element {
  return (
    <Rows
      title={title}
      heads={['What', 'Next step', 'Policy', 'Team', 'Age', 'Problem']}
      rows={items.map(item => [
        <>
          <Link href={addressOf(root, item)}>{withNames(item.summary)}</Link>
          <Detail>{item.blocks && <Prose>{item.blocks.advice}</Prose>}</Detail>
          {item.question && <Question {...item.question} policy={item.policy} team={item.team} />}
        </>,
        ...[<NextLink root={root} item={item} />, item.policy, item.team, duration(Date.now() - item.since)].map(
          cell => <span className={styles.unbroken}>{cell}</span>,
        ),
        item.code && <Prose>{[item.example?.dataset, item.code, item.example?.why].filter(Boolean).join(': ')}</Prose>,
      ])}
    />
  );
}
