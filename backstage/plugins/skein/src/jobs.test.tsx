import { discoveryApiRef, fetchApiRef } from '@backstage/core-plugin-api';
import { permissionApiRef } from '@backstage/plugin-permission-react';
import { mockApis, renderInTestApp, TestApiProvider } from '@backstage/test-utils';
import type { CutoverView, InboxItem, MigrationRow, NextStep } from '@skein/backstage-plugin-common';
import { fireEvent, screen, waitFor, within } from '@testing-library/react';
import { CutoverProgress } from './lifecycle/CutoverProgress';
import { Consumers } from './migration/Consumers';
import { NextButton } from './next/NextButton';
import { Repositories } from './policy/Repositories';
import { InboxRows } from './programme/Inbox';
import { rootRouteRef } from './routes';

jest.setTimeout(60_000);

type Post = { path: string; body: object };

/** Renders with a backend that has these documents, and returns the list of what is posted to it. */
async function show(element: JSX.Element, documents: Record<string, object>): Promise<Post[]> {
  const posts: Post[] = [];
  const whoami = { grants: [{ roles: ['operator', 'approver'], teams: ['red'] }] };
  async function fetch(url: unknown, init?: RequestInit): Promise<Response> {
    const path = String(url).replace(/^.*\/api\/skein/, '');
    if (init?.body) posts.push({ path, body: JSON.parse(String(init.body)) });
    return new Response(JSON.stringify(path === '/whoami' ? whoami : (documents[path] ?? {})));
  }
  await renderInTestApp(
    <TestApiProvider
      apis={[
        [discoveryApiRef, mockApis.discovery()],
        [fetchApiRef, { fetch }],
        [permissionApiRef, mockApis.permission()],
      ]}
    >
      {element}
    </TestApiProvider>,
    { mountedRoutes: { '/migrations': rootRouteRef } },
  );
  return posts;
}

const PULL_URL = 'https://git.example/data/etl/pulls/1';
const ETL = {
  name: 'data/etl',
  commit: '0123456789abcdef',
  pullRequest: { url: PULL_URL, state: 'open' },
  isCurrent: true,
  questions: [],
};

it("shows a policy's repositories, and links only to the web", async () => {
  const problem = { code: 'IO', what: 'data/old', why: '<b>gone</b>', next: 'restore it' };
  const old = { ...ETL, name: 'data/old', commit: null, pullRequest: { url: 'data:,a', state: 'closed' }, problem };
  await show(<Repositories policy="p" />, { '/policies/p/repositories': [ETL, old] });
  await screen.findByText('0123456789ab');
  expect(screen.getAllByRole('link').map(link => link.getAttribute('href'))).toEqual([PULL_URL]);
  expect(screen.queryByText('closed')).not.toBeNull();
  expect(screen.queryByText(/<b>gone<\/b>/)).not.toBeNull();
});

it.each([
  { followed: [ETL], shown: /it has found no code/, hidden: /skein consumers scan/ },
  { followed: [], shown: /skein consumers scan/, hidden: /it has found no code/ },
])('asks for a scan only if the policy has no repositories: $shown', async ({ followed, shown, hidden }) => {
  const row = { id: 'm', policy: 'p' } as MigrationRow;
  await show(<Consumers row={row} />, { '/policies/p/repositories': followed, '/migrations/m/consumers': [] });
  await screen.findByText(shown);
  expect(screen.queryByText(hidden)).toBeNull();
});

it("answers a question of the person's own team with the chosen button", async () => {
  const choices = [
    { label: 'Spark runs it', line: 'a.sql: spark' },
    { label: 'Hive runs it', line: 'a.sql: hive' },
  ];
  const question = { repository: 'data/etl', question: { id: 'q', file: 'a.sql', line: 3, why: '<i>who?', choices } };
  const item = { kind: 'codeQuestion', summary: 'A question', policy: 'p', team: 'red', since: 0, question };
  const items = [{ ...item, policy: 'other', team: 'blue' }, item] as InboxItem[];
  const posts = await show(<InboxRows title="Inbox" root="/migrations" items={items} />, {});
  expect(screen.getAllByText(/<i>who\?/)).toHaveLength(2);
  await screen.findByRole('button', { name: 'Hive runs it' });
  expect(screen.getAllByRole('button')).toHaveLength(2);
  fireEvent.click(screen.getByRole('button', { name: 'Hive runs it' }));
  fireEvent.click(within(await screen.findByRole('dialog')).getByRole('button', { name: 'Hive runs it' }));
  const body = { repository: 'data/etl', question: 'q', choice: 1, reason: '' };
  await waitFor(() => expect(posts).toEqual([{ path: '/policies/p/answers', body }]));
});

const APPROVE = 'Approve the cut-over';
const STEP = { kind: 'approveCutover', label: APPROVE, summary: 'It waits.', cutover: 1 } as NextStep;
const CUTOVER = {
  number: 1,
  team: 'red',
  step: 'approval',
  allowed: ['approve'],
  steps: [],
  tables: [],
  settings: { merges: true },
  slot: { beginsMillis: 0, endsMillis: 7_200_000 },
  pullRequests: [{ repository: 'data/etl', url: PULL_URL, commit: '0123456789abcdef' }],
  scans: [{ id: 'shown', summary: 'data/etl at commit shown' }],
} as unknown as CutoverView;

it.each([
  { place: 'next step', element: <NextButton step={STEP} team="red" /> },
  { place: 'progress', element: <CutoverProgress cutover={CUTOVER} /> },
])('approves the commits that the dialog of the $place has shown', async ({ element }) => {
  const documents: Record<string, object> = { '/cutovers/1': CUTOVER };
  const posts = await show(element, documents);
  fireEvent.click(await screen.findByRole('button', { name: APPROVE }));
  const dialog = within(await screen.findByRole('dialog'));
  await dialog.findByText('0123456789ab');
  expect(dialog.queryByText(/from 1970-01-01 00:00:00Z to 1970-01-01 02:00:00Z/)).not.toBeNull();
  documents['/cutovers/1'] = { ...CUTOVER, scans: [{ id: 'newer', summary: 'data/etl at commit newer' }] };
  fireEvent.click(dialog.getByRole('button', { name: APPROVE }));
  const body = { decision: 'approve', commits: { confirmed: ['shown'] }, reason: '' };
  await waitFor(() => expect(posts).toEqual([{ path: '/cutovers/1/decision', body }]));
});
