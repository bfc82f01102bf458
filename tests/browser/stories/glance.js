// Pages that are read at a glance: a dense list, fields and buttons that come when they are needed, times, a phone.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Person, SCREENS } from '../console/browser.js';
import { look } from '../pages.js';
import { until } from '../site/until.js';

export function glance(site) {
  test('a viewer gets from a number of the programme to its tables, and from a blocker to its cause', async () => {
    const vera = await Person.signedIn(site, 'vera', { scripts: false });
    const { page } = vera;
    await vera.picture('story-programme');
    await page.getByRole('link', { name: /published$/ }).first().click();
    await page.getByRole('link', { name: 'Remove filter Stage: published' }).waitFor();
    assert.match(await page.locator('tbody').innerText(), /published/);
    await vera.go('Inbox');
    await page.getByText('Nothing waits for you').waitFor();
    await page.getByRole('link', { name: /(is|are) quarantined/ }).first().click();
    assert.match(await page.locator('tbody tr').first().innerText(), /quarantined/);
    assert.deepEqual(vera.faults, []);
    await vera.leave();
  });

  test('a viewer finds how much there is, whether consumers have moved and what happened to a table, in two clicks each', async () => {
    await site.call('POST', '/v1/connections/legacy/assessment', {});
    await until('the assessment is recorded', async () => (await site.call('GET', '/v1/programme')).assessed.tables > 0);
    const vera = await Person.signedIn(site, 'vera', { scripts: false });
    const { page } = vera;
    await page.getByRole('link', { name: /assessed$/ }).click();
    await page.getByRole('region', { name: 'Assessed databases' }).getByRole('rowheader').first().waitFor();
    for (const stage of ['in sync', 'consumers moved', 'cut over', 'retired']) {
      await page.locator('dl.stages').getByRole('link', { name: stage }).click();
      await page.getByRole('link', { name: `Remove filter Stage: ${stage}` }).waitFor();
      await page.goBack();
    }
    await page.locator('.cells a.copied').first().click();
    await page.getByText('writers moved').first().waitFor();
    await vera.picture('story-readiness');
    await page.getByRole('link', { name: 'History' }).click();
    await page.getByRole('heading', { name: 'Who did what' }).waitFor();
    assert.deepEqual(vera.faults, []);
    await vera.leave();
  });

  test('a laptop shows 20 migrations at once, even without scripts and with a filter', async () => {
    const adam = await Person.signedIn(site, 'adam', { scripts: false });
    for (const address of ['/console/migrations', '/console/migrations?text=_&sort=code']) {
      await adam.page.goto(address);
      const { y, height } = await adam.page.locator('tbody tr').nth(19).boundingBox();
      assert.ok(y + height <= SCREENS.wide.height, `${address}: the 20th row ends at ${y + height}`);
    }
    await adam.leave();
  });

  test('without scripts, the list acts on what is ticked, on all that match only when told so, and one is back at the list', async () => {
    const adam = await Person.signedIn(site, 'adam', { scripts: false });
    const { page } = adam;
    const [list, all] = ['/console/migrations?policy=search&sort=-dataset', await site.migrations('search')];
    const press = (name) => page.getByRole('button', { name }).click();
    await page.goto(list);
    assert.equal(await page.getByRole('button', { name: 'Pause' }).count(), 0, 'nothing is ticked');
    await page.getByRole('checkbox').first().check();
    await page.getByRole('radio', { name: `all ${all.length} that match` }).check();
    await press('Pause');
    await page.getByRole('heading', { name: `Pause ${all.length} migrations?` }).waitFor();
    await page.getByRole('link', { name: 'Back, without doing anything' }).click();
    for (const [button, notice, paused] of [['Pause', 'Paused 1 migration.', [all.at(-1).id]], ['Resume', 'Resumed 1 migration.', []]]) {
      await page.getByRole('checkbox').first().check();
      await press(button);
      await press(`${button} 1`);
      await page.getByText(notice).waitFor();
      assert.equal(page.url(), adam.node.address + list);
      assert.deepEqual((await site.migrations('search', 'paused')).map(({ id }) => id), paused);
    }
    await page.reload();
    assert.equal(await page.getByText('Resumed 1').count(), 0, 'it is said once');
    assert.deepEqual(adam.faults, []);
    await adam.leave();
  });

  test('times are relative and in the zone of the reader, exact on hover, and ticks stay, while the list changes', async () => {
    const adam = await Person.signedIn(site, 'adam', { timezoneId: 'Asia/Tokyo', locale: 'en-GB' });
    const { page } = adam;
    const [migration] = await site.migrations('search');
    await page.goto('/console/migrations?policy=search');
    await page.getByRole('checkbox', { name: 'Tick all on this page' }).check();
    await site.act('pause', [migration], 'for a moment');
    const row = page.getByRole('row').filter({ hasText: 'for a moment' });
    await row.getByText('just now').waitFor();
    assert.equal(await page.getByRole('checkbox', { checked: false }).count(), 0);
    await adam.picture('story-ticked');
    const utc = await row.locator('time').getAttribute('datetime');
    const local = new Date(Date.parse(utc) + 9 * 3600e3).toISOString().slice(11, 19);
    assert.match(await row.locator('time').getAttribute('title'), new RegExp(`${local} .*\n${utc.replace('T', ' ')}$`));
    await site.act('resume', [migration], '');
    await page.goto(`/console/migrations/${migration.id}/rounds`);
    assert.match(await page.getByRole('listitem').filter({ hasText: 'paused by request' }).first().innerText(), new RegExp(local));
    assert.deepEqual(adam.faults, []);
    await adam.leave();
  });

  test('without scripts, the form shows a field once it is needed', async () => {
    const olga = await Person.signedIn(site, 'olga', { scripts: false });
    const { page } = olga;
    const field = (label) => page.getByLabel(label, { exact: true });
    await page.goto('/console/new');
    await page.getByRole('checkbox', { name: /^Select / }).first().check();
    await page.getByRole('button', { name: 'Next: Rules' }).click();
    for (const part of ['Columns', 'Rows', 'Checks', 'Approval']) await page.locator('summary').getByText(part, { exact: true }).click();
    const approval = page.getByRole('checkbox', { name: 'People approve each plan' });
    await approval.uncheck();
    for (const [label, need] of [
      ['Column of the new table', () => field('Partitioned').selectOption('fields')],
      ['New name', () => field('Name now').fill('title')],
      ['Maximum rows removed by the filter, %', () => field('Keep only rows for which this holds').fill('id > 0')],
      ['Maximum duplicates, % of the rows', () => page.getByRole('checkbox', { name: 'equal in every column' }).check()],
      ['The first in this order', () => field('Or keep one row of each').fill('id')],
      ['How many people', () => approval.check()],
    ]) {
      assert.ok((await field(label).count()) === 1 && (await field(label).isHidden()), label);
      await need();
      assert.ok(await field(label).isVisible(), label);
    }
    await olga.leave();
  });

  test('the rules of a new migration are for everybody', async () => {
    const olga = await Person.signedIn(site, 'olga');
    await olga.page.goto('/console/new');
    await olga.page.getByRole('checkbox', { name: /^Select / }).first().check();
    await olga.page.getByRole('button', { name: 'Next: Rules' }).click();
    await olga.page.locator('summary').getByText('Columns', { exact: true }).click();
    assert.deepEqual([...(await look(olga, undefined, 'story-rules')), ...olga.faults], []);
    await olga.leave();
  });

  test('on a phone without scripts, the navigation and the filters fold away', async () => {
    const vera = await Person.signedIn(site, 'vera', { scripts: false, viewport: SCREENS.narrow });
    const { page } = vera;
    assert.ok(await page.getByRole('navigation', { name: 'Main' }).isHidden());
    await page.getByRole('button', { name: 'Menu' }).click();
    await vera.go('Migrations');
    await page.getByRole('button', { name: 'Filters' }).click();
    await page.locator('summary').getByText('Phase').click();
    await page.getByRole('link', { name: /^paused/ }).click();
    await page.getByRole('link', { name: 'Remove filter Phase: paused' }).waitFor();
    await vera.leave();
  });
}
