// Somebody asks who approved a table, and the approval was of eight tables at once.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

import { Person } from '../console/browser.js';
import { look } from '../pages.js';
import { until } from '../site/until.js';

const TABLES = ['carts', 'coupons', 'invoices', 'items', 'payments', 'refunds', 'reviews', 'visits'].map((name) => `sales.${name}`);

export function audit(shop) {
  test('a search of the audit log finds each of the eight tables of one approval', async () => {
    shop.addTables(TABLES);
    await shop.call('POST', '/v1/policies', {
      apiVersion: 'skein/v1',
      kind: 'MigrationPolicy',
      metadata: { name: 'wave-one', owner: 'team-shop' },
      spec: { source: { connection: 'legacy', include: ['sales.*'] }, target: { connection: 'lake' }, approval: { required: true } },
    });
    await until('all plans wait', async () => (await shop.call('GET', '/v1/migrations?phase=approval')).items.length === TABLES.length);

    const erin = await Person.signedIn(shop, 'erin');
    const { page } = erin;
    await page.goto('/console/approvals?policy=wave-one');
    await page.getByRole('button', { name: 'Approve all 8' }).click();
    await page.getByLabel('Comment').fill('checked with finance');
    await page.getByRole('button', { name: 'Approve' }).click();
    await page.getByText('Approved 8 plans.').waitFor();

    await page.goto('/console/audit');
    const approval = page.getByRole('row').filter({ hasText: 'checked with finance' });
    assert.doesNotMatch(await approval.innerText(), /sales\.visits/, 'the list is short');
    const search = async (text) => {
      await page.getByRole('searchbox', { name: /subject or reason/i }).fill(text);
      await page.getByRole('button', { name: 'Search', exact: true }).click();
      await page.waitForURL((address) => address.searchParams.get('text') === text);
    };
    for (const table of TABLES) {
      await search(table.toUpperCase());
      assert.equal(await approval.count(), 1, `the approval of ${table} is found`);
      assert.ok((await approval.innerText()).includes(table), `its row shows ${table}`);
    }
    await page.getByLabel('Who').fill('Erin');
    await search('sales.visits');
    assert.equal(await approval.count(), 1, 'a person is found in any letter case');
    await erin.picture('audit-search');

    const downloading = page.waitForEvent('download');
    await page.getByRole('link', { name: 'Download what is selected' }).click();
    const exported = readFileSync(await (await downloading).path(), 'utf8').trim().split('\n').map((line) => JSON.parse(line));
    assert.deepEqual(exported.map(({ action, tables }) => [action, tables]), [['plans_approved', TABLES]]);

    await search('sales.wishes');
    await page.getByText('No change matches.').waitFor();
    await page.getByRole('link', { name: 'Clear' }).click();
    await approval.getByText('All names').click();
    await approval.getByText(TABLES.join(', ')).waitFor();
    await erin.picture('audit-all-names');
    assert.deepEqual(await look(erin, undefined, 'story-audit'), []);
    assert.deepEqual(erin.faults, []);
    await erin.leave();
  });
}
