// A policy goes from its assessment to its retirement, and the person presses only each page's primary button.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Person } from '../console/browser.js';
import { look } from '../pages.js';
import { until } from '../site/until.js';

export function journey(shop) {
  test('the primary buttons lead from an assessment to retirement, past a stuck table and a late write', async () => {
    const erin = await Person.signedIn(shop, 'erin', { permissions: ['clipboard-read', 'clipboard-write'] });
    const { page } = erin;
    const primary = page.locator('main .primary:visible');
    const nextStep = page.getByRole('group', { name: 'Next step' });
    const clipboard = () => page.evaluate(() => navigator.clipboard.readText());
    let pressed = 0;
    /** Waits, without a reload, until the page's only primary button has this label, and presses it. */
    const press = async (label) => {
      await primary.filter({ hasText: label }).waitFor().catch(async (cause) => {
        throw new Error(`no primary button ${label} on:\n${await page.locator('main').innerText()}`, { cause });
      });
      assert.equal(await primary.count(), 1, `primary buttons beside ${label}`);
      pressed += 1;
      await erin.picture(`journey-${String(pressed).padStart(2, '0')}`);
      await primary.click();
    };
    const confirm = async (label, consequence) => {
      assert.match(await page.locator('form.question').innerText(), consequence);
      await press(label);
    };

    await page.goto('/console/assessments');
    await press('Assess');
    await press('Open wave 1');
    await fillInRules(page);
    await press('Plan and submit');
    await press('Submit');

    await nextStep.getByText(/fix is ready/).waitFor();
    await inAnotherTab(erin, namesTheFix);
    await press('Review the fix');
    await press('Accept');
    await press('Review the plans');
    await press('Approve all 2');
    await confirm('Approve', /published/);

    // The node cannot read a team's repositories, so this step is a command.
    await press('Copy the command');
    shop.runInRepository(await until('the command is copied', async () => (await clipboard()).match(/^skein consumers scan .*/)?.[0]));

    await press('Cut over');
    await page.getByLabel('This is the code that will run').check();
    await confirm('Cut over', /shop\.customers.*shop\.orders/s);
    await press('Approve');
    await confirm('Approve', /writers/);
    await press('The writers are stopped');
    await page.getByLabel('This is the code that will run').check();
    await confirm('The writers are stopped', /last changes/);
    await Promise.all([countsDown(page), inAnotherTab(erin, showsTheCutover)]);
    await erin.picture('journey-countdown');

    await page.getByRole('status').getByText('done').first().waitFor();
    shop.writeOrders('2025-01-03', [[4, 400], [5, 500]]);
    await press('Copy late writes');
    await confirm('Copy late writes', /shop\.orders/);
    // The late write has begun a new probation of shop.orders. Until it ends, the step retires only shop.customers.
    await nextStep.getByText(/The probation of 2 tables has ended/).waitFor();
    await press('Retire');
    await confirm('Retire', /No file is deleted.*shop\.customers.*shop\.orders/s);
    await nextStep.getByText(/are retired/).waitFor();

    await page.goto(`/console/policies/${(await shop.call('GET', '/v1/policies')).items[0].name}`);
    await page.getByRole('link', { name: 'retired 2' }).waitFor();
    assert.equal(await primary.or(page.getByRole('button', { name: 'Cut over all' })).count(), 0);
    await erin.picture('journey-end');
    assert.deepEqual(await look(erin, undefined, 'story-retired'), []);
    assert.deepEqual(shop.readLake(), {
      'shop.customers': [[1, 'Ada', '2000-01-01'], [2, 'Bo', '1985-03-17'], [3, 'Cy', '1999-12-31']],
      'shop.orders': [[1, 100, '2025-01-01'], [2, 200, '2025-01-01'], [3, 300, '2025-01-02'], [4, 400, '2025-01-03'], [5, 500, '2025-01-03']],
    });
    assert.deepEqual(erin.faults, []);
    await erin.leave();
  });
}

/** A cast that the dates do not survive, and times that are short enough for a test. The wave's gates stay. */
async function fillInRules(page) {
  await page.getByRole('heading', { name: 'New migration' }).waitFor();
  await page.waitForLoadState();
  const suggested = await page.locator('#columns option').evaluateAll((options) => options.map(({ value }) => value));
  assert.deepEqual(suggested, ['born', 'cents', 'dt', 'id', 'name'], 'the columns of both tables');
  await page.locator('details.card').evaluateAll((sections) => sections.forEach((section) => (section.open = true)));
  await page.locator('[name="spec.schema.cast[0].column"]').fill('born');
  await page.locator('[name="spec.schema.cast[0].type"]').fill('date');
  await page.locator('[name="spec.schema.cast[0].ifMissing"]').selectOption('skip');
  await page.getByLabel('Poll the source every').fill('2s');
  await page.getByLabel('Copy a partition once').fill('1s');
  await page.getByLabel('Quiet time').fill('10s');
  await page.getByLabel('Probation').fill('15s');
}

async function inAnotherTab({ context }, check) {
  const page = await context.newPage();
  await check(page);
  await page.close();
}

async function namesTheFix(page) {
  for (const address of ['', '/inbox', '/migrations', '/quarantine', '/migrations/shop.customers']) {
    await page.goto(`/console${address}`);
    assert.match(await page.locator('main').innerText(), /fix is ready/, address);
  }
  assert.match(await page.locator('main .primary').innerText(), /Review.*fix/);
  assert.doesNotMatch(await page.getByRole('alert').innerText(), /What to do/);
  await page.getByRole('link', { name: /^Inbox \d+ waiting/ }).click();
  await page.getByRole('link', { name: 'Proposals 1 waiting' }).waitFor();
}

async function countsDown(page) {
  const clock = page.locator('.tiles > div', { hasText: 'Quiet time left' }).getByRole('timer');
  // The attribute is the node's last reading, so a smaller number was counted by the browser.
  await until('the countdown runs', () => clock.evaluate(({ textContent, dataset }) => parseInt(textContent, 10) < dataset.left / 1000));
}

async function showsTheCutover(page) {
  await page.goto('/console');
  await page.getByRole('region', { name: 'Cut-overs under way' }).getByText('The writers have waited').waitFor();
}
