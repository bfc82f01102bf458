import { useRouteRef } from '@backstage/core-plugin-api';
import { Container, Header, Link } from '@backstage/ui';
import type { InboxItem } from '@skein/backstage-plugin-common';
import { useRead } from '../api/hooks';
import { duration } from '../parts/format';
import { Rows, Section } from '../parts/layout';
import { Await } from '../parts/problems';
import { rootRouteRef } from '../routes';

export function InboxPage(): JSX.Element {
  const root = useRouteRef(rootRouteRef)();
  return (
    <>
      <Header title="Inbox" tags={[{ label: 'All migrations', href: root }]} />
      <Container>
        <Await loaded={useRead<InboxItem[]>('/inbox', { live: true })}>
          {items => (
            <Section title="Needs a person">
              <InboxRows title="Waits for you" root={root} items={items.filter(item => item.isMine)} />
              <InboxRows title="Waits for others" root={root} items={items.filter(item => !item.isMine)} />
            </Section>
          )}
        </Await>
      </Container>
    </>
  );
}

function addressOf(root: string, { kind, example, query }: InboxItem): string {
  if (kind === 'proposal') return `${root}/proposals`;
  // A cut-over is decided on the page of any of its tables.
  return kind === 'cutover' && example ? `${root}/${example.id}` : `${root}?${query}`;
}

export function InboxRows({ title, root, items }: { title: string; root: string; items: InboxItem[] }): JSX.Element {
  return (
    <Rows
      title={title}
      heads={['What', 'Policy', 'Team', 'Age', 'Problem']}
      rows={items.map(item => [
        <Link href={addressOf(root, item)}>{item.summary}</Link>,
        item.policy,
        item.team,
        duration(Date.now() - item.since),
        item.code && `${item.code}: ${item.example?.why}`,
      ])}
    />
  );
}
