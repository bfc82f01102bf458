// Three people on an ordinary day, and how many actions each needs. An action is one click, or one field that is filled.
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';

import { Person, SCREENS } from '../console/browser.js';
import { look } from '../pages.js';
import { found } from '../site/fleet.js';

/** Counts what a person does. */
class Actions {
  count = 0;

  constructor({ page }) {
    this.page = page;
  }

  click(role, name, within = this.page) {
    this.count += 1;
    return within.getByRole(role, { name, exact: typeof name === 'string' }).click();
  }

  fill(label, text) {
    this.count += 1;
    return this.page.getByLabel(label, { exact: true }).fill(text);
  }

  async signIn(token) {
    await this.page.goto('/');
    await this.fill('Access token', token);
    await this.click('button', 'Sign in');
  }
}

/** Looks at a page that no link leads to, as `pages.js` looks at the others. */
async function inspect(person, name) {
  assert.deepEqual(await look(person, undefined, `story-${name}`), []);
  await person.page.setViewportSize(SCREENS.wide);
}

export function everyDay(site) {
  test('an owner gets from the sign-in to a submitted migration in 8 actions, and learns who must approve', async () => {
    const olga = await Person.at(site.nodes[0]);
    const [{ page }, does] = [olga, new Actions(olga)];
    await does.signIn(site.tokens.olga);
    await does.click('link', 'Choose tables', page.getByRole('region', { name: 'Get started' }));
    await does.click('radio', /^legacy/);
    await page.getByRole('button', { name: /^podcasts/ }).waitFor();
    await does.fill('Name', 'hosts');
    await page.getByText(/^1 found of/).waitFor();
    await does.click('checkbox', 'Select podcasts.hosts');
    await does.click('button', 'Skip to the plan');
    await page.getByText('The table is planned.').waitFor();
    await inspect(olga, 'plan');
    await does.click('button', 'Submit');
    assert.equal(does.count, 8);

    await page.getByText('Submitted, with 1 new migration.').waitFor();
    const next = page.getByRole('region', { name: 'What happens next' });
    await next.getByText('1 table is here. Each plan must be approved by one approver of team-podcasts').waitFor();
    await olga.picture('story-submitted');
    assert.deepEqual(olga.faults, []);
    await olga.leave();
  });

  test('an operator gets from the first page to the cause of a pause and its remedy in 2 actions', async () => {
    const adam = await Person.signedIn(site, 'adam');
    const [{ page }, does] = [adam, new Actions(adam)];
    await does.click('link', /^Inbox/);
    const items = page.getByRole('region', { name: 'Waits for you' }).getByRole('listitem');
    await items.getByText('after the award show').waitFor();
    await does.click('link', /^charts\.chart_/, items.filter({ hasText: 'SOURCE_CHANGED' }));
    const cause = page.getByRole('region', { name: 'Where it is' }).getByRole('alert');
    assert.match(await cause.innerText(), /SOURCE_CHANGED.*What to do: /s);
    assert.equal(does.count, 2);
    assert.deepEqual(adam.faults, []);
    await adam.leave();
  });

  test('a platform engineer is told what to do first, and makes a token for a team in 7 actions', async (context) => {
    const folder = mkdtempSync(join(tmpdir(), 'skein-browser-new-'));
    const [node] = await found(folder, {}, ['a']);
    context.after(async () => {
      await node.kill();
      rmSync(folder, { recursive: true, force: true });
    });
    const erin = await Person.at(node);
    const [{ page }, does] = [erin, new Actions(erin)];
    await page.goto('/');
    await inspect(erin, 'sign-in');
    await new Actions(erin).signIn(node.token);
    const first = page.getByRole('region', { name: 'Get started' });
    assert.match(await first.getByRole('listitem').first().innerText(), /Add a Hive source and an Iceberg target/);
    await inspect(erin, 'welcome');

    await does.click('link', 'Make a token', first);
    await does.fill('Name', 'olga');
    await does.click('checkbox', /^operator/);
    assert.ok(await page.getByLabel('Teams', { exact: true }).isHidden());
    await does.click('radio', 'some teams');
    await does.fill('Teams', 'team-podcasts');
    await erin.picture('story-new-token');
    await does.click('button', 'Create token');
    await does.click('button', 'Copy');
    await page.getByRole('button', { name: 'Copied' }).waitFor();
    assert.equal(does.count, 7);
    await inspect(erin, 'token');

    const token = await page.getByText(/^skein_/).innerText();
    const ask = () => node.call('GET', '/v1/whoami', { token });
    assert.deepEqual((await ask()).teams, ['team-podcasts']);
    await erin.go('Tokens');
    await page.getByRole('button', { name: 'Revoke olga' }).waitFor();
    assert.equal(await page.getByText(token).count(), 0);
    await page.getByRole('button', { name: 'Revoke olga' }).click();
    await page.getByRole('heading', { name: 'Revoke the token olga?' }).waitFor();
    await inspect(erin, 'question');
    await page.getByRole('button', { name: 'Revoke' }).click();
    await page.getByText('Revoked the token.').waitFor();
    await assert.rejects(ask(), { status: 401 });
    assert.deepEqual(erin.faults, []);
    await erin.leave();
  });
}
