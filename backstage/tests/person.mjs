// A person at the portal, in a browser.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import axe from 'axe-core';

const SCREENSHOTS = process.env.SKEIN_TEST_SCREENSHOTS;
/** What the plugin draws. The rest of a page is Backstage's. */
const PLUGIN = '[data-skein], [role=dialog]';

export class Person {
  /** Errors of scripts, findings of axe, and answers with a secret in them. */
  static faults = [];

  static async signIn(browser, portal, name) {
    const context = await browser.newContext({
      baseURL: portal.address,
      viewport: { width: 1440, height: 900 },
      reducedMotion: 'reduce',
    });
    context.setDefaultTimeout(Number(process.env.SKEIN_TEST_PATIENCE ?? 90) * 1000);
    await context.addInitScript(person => globalThis.sessionStorage.setItem('person', person), name);
    const page = await context.newPage();
    page.on('pageerror', error => Person.faults.push(`${page.url()}: ${error}`));
    page.on('response', async response => {
      // The body of a page that was left is gone.
      const text = await response.text().catch(() => '');
      const secrets = [portal.token, portal.signingSecret, btoa('{"alg":"HS256"}')];
      if (secrets.some(secret => text.includes(secret))) Person.faults.push(`a secret in ${response.url()}`);
    });
    return Object.assign(new Person(), { page });
  }

  sees(text) {
    return this.page.getByText(text).filter({ visible: true }).first().waitFor();
  }

  seesPhase(label) {
    return this.page.getByRole('status', { name: 'Phase' }).getByText(label, { exact: true }).waitFor();
  }

  /** With the keyboard, as all actions here. */
  press(name, role = 'button') {
    return this.page
      .getByRole(role, { name, exact: true, disabled: false })
      .first()
      .press(role === 'checkbox' || role === 'radio' ? 'Space' : 'Enter');
  }

  type(name, text) {
    return this.page.getByRole('textbox', { name }).or(this.page.getByRole('searchbox', { name })).fill(text);
  }

  async choose(label, option) {
    await this.press(new RegExp(`${label}$`));
    await this.page.getByRole('option', { name: option }).click();
    await this.page.keyboard.press('Escape');
    await this.page.getByRole('listbox').waitFor({ state: 'detached' });
  }

  /** Waits until the plugin shows this primary button, checks that it shows no other, and presses it. */
  async pressPrimary(name) {
    const primary = this.page.locator('[data-skein] :is(a, button)[data-variant=primary]');
    await primary.getByText(name, { exact: true }).waitFor();
    assert.deepEqual(await primary.allInnerTexts(), [name]);
    await primary.press('Enter');
  }

  confirmsTheCode() {
    return this.page.getByRole('dialog').getByText('This is the code that will run').click();
  }

  /** Reads the effect in the open dialog, and confirms it. */
  async confirm(effect) {
    const dialog = this.page.getByRole('dialog');
    await dialog.getByText(effect).first().waitFor();
    await dialog.locator('button[data-variant=primary]').press('Enter');
    await dialog.waitFor({ state: 'detached' });
  }

  seesItem(list, text) {
    return this.page
      .getByRole('list', { name: list, exact: true })
      .getByRole('listitem')
      .filter({ hasText: text })
      .first()
      .waitFor();
  }

  /** Presses a button, and returns the file that the browser saves. */
  async download(button) {
    const [file] = await Promise.all([this.page.waitForEvent('download'), this.press(button)]);
    return { name: file.suggestedFilename(), content: await readFile(await file.path()) };
  }

  seesRow(table, text) {
    return this.page.getByRole('table', { name: table }).getByRole('row', { name: text }).first().waitFor();
  }

  unfold(title) {
    return this.page.locator('summary').filter({ hasText: title }).first().press('Enter');
  }

  async lacks(name) {
    assert.equal(await this.page.getByRole('button', { name, exact: true }).count(), 0, name);
  }

  screenshot(name) {
    return this.page.screenshot({ path: join(SCREENSHOTS, `${name}.png`), fullPage: true, animations: 'disabled' });
  }

  /** Keeps a screenshot and runs axe, in dark and in light. A new theme resets the page, so `arrange` runs for each. */
  async inspect(name, arrange) {
    const { page } = this;
    await page.locator(PLUGIN).first().waitFor();
    if (await page.evaluate(() => !globalThis.axe)) await page.evaluate(axe.source);
    for (const colorScheme of ['dark', 'light']) {
      await page.emulateMedia({ colorScheme });
      await page.locator(`body[data-theme-mode=${colorScheme}]`).first().waitFor();
      await arrange();
      await page.getByRole('status', { name: 'Loading' }).first().waitFor({ state: 'detached' });
      await this.screenshot(`${name}-${colorScheme}`);
      const { violations } = await page.evaluate(scope => globalThis.axe.run(scope), PLUGIN);
      Person.faults.push(
        ...violations.map(
          ({ id, nodes }) => `${name}, ${colorScheme}: ${id}: ${nodes[0].html} ${nodes[0].failureSummary}`,
        ),
      );
    }
  }
}
