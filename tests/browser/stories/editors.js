// Two people edit one policy at once, and neither loses a draft or undoes the other's change.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { request } from 'node:https';
import { test } from 'node:test';

import { Person, SCREENS } from '../console/browser.js';
import { look } from '../pages.js';
import { until } from '../site/until.js';

const MASK = /spec\.schema\.mask \{ column: name, with: redact \}/;

const press = ({ page }, name) => page.getByRole('button', { name, exact: true }).click();
const sees = ({ page }, text) => page.getByText(text).first().waitFor();
const field = ({ page }, name) => page.locator(`[name="${name}"]`);
const shownDocument = ({ page }) => page.getByRole('region', { name: 'The document, line by line' }).innerText();

async function openRules(person) {
  await press(person, 'Next: Rules');
  await person.page.getByLabel('Name of this migration').waitFor();
  await person.page.waitForLoadState();
  for (const summary of await person.page.locator('details.card:not([open]) > summary').elementHandles()) await summary.click();
}

async function openPlan(person) {
  await press(person, 'Next: Plan and submit');
  await person.page.getByRole('heading', { name: 'What would happen' }).waitFor();
}

async function beginNew(person, table, name) {
  await person.page.goto('/console/new');
  await person.page.getByRole('checkbox', { name: `Select ${table}` }).check();
  await openRules(person);
  await person.page.getByLabel('Name of this migration').fill(name);
}

/** A browser caches no page whose certificate it distrusts, so this passes the node's pages on without one. */
async function plainProxy(node) {
  const server = createServer((asked, answer) => {
    const options = { method: asked.method, headers: asked.headers, rejectUnauthorized: false };
    const passed = request(node.address + asked.url, options, (got) => got.pipe(answer.writeHead(got.statusCode, got.headers)));
    asked.pipe(passed.on('error', (error) => answer.destroy(error)));
    answer.on('close', () => passed.destroy());
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return { address: `http://127.0.0.1:${server.address().port}`, close: () => server.close().closeAllConnections() };
}

export function editors(shop) {
  const stored = async (name) => (await shop.call('GET', `/v1/policies/${name}`)).document;
  const signIn = async (name, options) => {
    shop.tokens[name] = (await shop.call('POST', '/v1/tokens', { name, roles: ['operator'], teams: ['team-shop'] })).token;
    return Person.signedIn(shop, name, options);
  };

  test('of two editors, the second is shown the mask of the first, keeps the draft, and submits both changes', async () => {
    await shop.call('POST', '/v1/policies', {
      apiVersion: 'skein/v1',
      kind: 'MigrationPolicy',
      metadata: { name: 'customers', owner: 'team-shop' },
      spec: {
        source: { connection: 'legacy', include: ['shop.customers'] },
        target: { connection: 'lake' },
        approval: { required: true, notBySubmitter: true },
      },
    });
    const [ann, bo] = [await signIn('ann'), await signIn('bo')];
    for (const person of [ann, bo]) {
      await person.page.goto('/console/new?policy=customers');
      await openRules(person);
    }
    await field(bo, 'metadata.description').fill('Our customers');
    await openPlan(bo);
    await bo.page.goBack();
    await until('the draft is back', async () => (await field(bo, 'metadata.description').inputValue()) === 'Our customers');
    await bo.page.getByRole('heading', { name: 'Change policy customers' }).waitFor();
    await openPlan(bo);
    await field(ann, 'spec.schema.mask[0].column').fill('name');
    await field(ann, 'spec.schema.mask[0].with').selectOption('redact');
    await openPlan(ann);
    await ann.page.getByLabel('Reason').fill('names are personal');
    await press(ann, 'Submit');
    await ann.page.waitForURL('**/policies/customers');

    await bo.page.getByLabel('Reason').fill('for the catalog');
    await press(bo, 'Submit');
    await bo.page.waitForLoadState();
    assert.equal((await stored('customers')).spec.schema.mask?.length, 1, 'the mask is still there');
    await bo.page.getByRole('heading', { name: 'Change policy customers' }).waitFor();
    const refusal = bo.page.getByRole('region', { name: 'Changes since your edit began' });
    assert.match(await refusal.getByRole('alert').innerText(), /version 1.*version 2.*ann/);
    assert.match((await refusal.getByRole('listitem').allTextContents()).join('\n'), MASK);
    assert.match(await shownDocument(bo), /description: Our customers/);
    await bo.picture('editors-refused');
    assert.deepEqual(await look(bo, undefined, 'story-stale-edit'), []);
    await bo.page.setViewportSize(SCREENS.wide);

    await press(bo, 'Add these changes to my draft');
    await refusal.waitFor({ state: 'detached' });
    assert.equal(await bo.page.getByLabel('Reason').inputValue(), 'for the catalog');
    await bo.picture('editors-merged');
    await press(bo, 'Submit');
    await bo.page.waitForURL('**/policies/customers');
    const { metadata, spec } = await stored('customers');
    assert.deepEqual([metadata.description, spec.schema.mask.map(({ column }) => column)], ['Our customers', ['name']]);

    const erin = await Person.signedIn(shop, 'erin');
    await erin.page.goto('/console/approvals?policy=customers');
    await erin.page.getByRole('listitem').filter({ hasText: MASK }).waitFor();
    for (const reason of ['names are personal', 'for the catalog']) await sees(erin, reason);
    await erin.picture('editors-approver');
    for (const person of [ann, bo, erin]) {
      assert.deepEqual(person.faults, []);
      await person.leave();
    }
  });

  test('of two editors who create one name at once, the second keeps the draft and replaces nothing', async () => {
    const [cy, di] = [await signIn('cy'), await signIn('di')];
    await beginNew(cy, 'shop.orders', 'orders');
    await beginNew(di, 'shop.orders', 'orders');
    await field(di, 'spec.filter').fill('cents > 100');
    for (const person of [cy, di]) await openPlan(person);
    await press(cy, 'Submit');
    await cy.page.waitForURL('**/policies/orders');
    await press(di, 'Submit');
    await di.page.waitForLoadState();
    assert.equal((await stored('orders')).spec.filter, undefined);
    assert.match(await di.page.getByRole('alert').innerText(), /a policy of this name exists/i);
    assert.equal(await field(di, 'spec.filter').inputValue(), 'cents > 100');
    await di.picture('editors-name-taken');
    for (const person of [cy, di]) await person.leave();
  });

  for (const scripts of [true, false]) {
    test(`editors keep their drafts when they go back from the plan, ${scripts ? 'with' : 'without'} scripts`, async (context) => {
      const proxy = await plainProxy(shop.nodes[0]);
      context.after(proxy.close);
      const ed = await signIn(`ed-${scripts}`, { scripts, node: scripts ? shop.nodes[0] : proxy });
      await beginNew(ed, 'shop.customers', 'kept');
      // The second row is added by a script, so the page never had it when it arrived.
      const columns = scripts ? ['name', 'born'] : ['name'];
      for (const [row, column] of columns.entries()) await field(ed, `spec.schema.drop[${row}].column`).fill(column);
      await openPlan(ed);
      await ed.page.goBack();
      for (const [row, column] of columns.entries()) {
        await until(`rule ${row} is back`, async () => (await field(ed, `spec.schema.drop[${row}].column`).inputValue()) === column);
      }
      await openPlan(ed);
      assert.match(await shownDocument(ed), new RegExp(['name: kept', 'drop:', ...columns].join('.*'), 's'));
      assert.deepEqual(ed.faults, []);
      await ed.leave();
    });
  }

  test('editors whose session has ended are told that nothing was done, and find their draft again', async () => {
    const flo = await signIn('flo');
    await beginNew(flo, 'shop.orders', 'late');
    await openPlan(flo);
    await flo.context.clearCookies();
    await press(flo, 'Submit');
    await sees(flo, 'nothing was done');
    await flo.picture('editors-session-ended');
    assert.equal((await shop.call('GET', '/v1/policies?text=late')).total, 0);

    await flo.page.getByLabel('Access token').fill(shop.tokens.flo);
    await press(flo, 'Sign in');
    await flo.page.getByRole('heading', { name: 'Programme' }).waitFor();
    await flo.page.goBack();
    await sees(flo, 'nothing was done');
    await flo.page.goBack();
    await press(flo, 'Submit');
    await flo.page.waitForURL('**/policies/late');
    await flo.leave();
  });
}
