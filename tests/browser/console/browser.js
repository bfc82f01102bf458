// People at browsers: each has a profile of its own, and whatever goes wrong in it is kept.
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';

import { axe, chromium } from '../packages.js';

const SCREENSHOTS = process.env.SKEIN_TEST_SCREENSHOTS;
// A report lists all of its tables on one page, for printing. With 1,500 tables, a picture of that page can take more than 30 seconds.
const PICTURE_PIXELS = 10_000;
/** Nothing in a browser of the tests is answered later than this; pages take a fraction of a second. */
const PATIENCE_MILLIS = 30_000;
/** Screens that pages are looked at on. */
export const SCREENS = { wide: { width: 1440, height: 900 }, narrow: { width: 390, height: 844 } };

let browser;

/** Starts the browser. It calls nobody by itself. */
export async function openBrowser() {
  // The pictures of an earlier fleet of this run stay.
  if (!browser) rmSync(SCREENSHOTS, { recursive: true, force: true });
  mkdirSync(SCREENSHOTS, { recursive: true });
  browser = await chromium.launch({
    executablePath: process.env.SKEIN_TEST_CHROMIUM,
    // Chromium's sandbox does not work for root.
    chromiumSandbox: process.getuid() !== 0,
    args: [
      '--disable-gpu', '--disable-quic', '--no-first-run', '--disable-background-networking', '--disable-component-update',
      '--disable-sync',
    ],
  });
}

export async function closeBrowser() {
  await browser?.close();
}

/** Somebody at a browser. */
export class Person {
  /** What the page said that no page should: errors, refused contents, dialogs. */
  faults = [];

  /** Somebody who is not signed in; with `scripts: false` the browser runs none. `settings` are those of Playwright's contexts. */
  static async at(node, { scripts = true, ...settings } = {}) {
    const person = new Person();
    const context = await browser.newContext({
      baseURL: node.address,
      // No browser knows the authority of a fleet that was just founded.
      ignoreHTTPSErrors: true,
      javaScriptEnabled: scripts,
      viewport: SCREENS.wide,
      ...settings,
    });
    context.setDefaultTimeout(PATIENCE_MILLIS);
    const page = await context.newPage();
    page.on('console', (message) => message.type() === 'error' && person.faults.push(`console: ${message.location().url}: ${message.text()}`));
    page.on('pageerror', (error) => person.faults.push(`script: ${error}`));
    page.on('dialog', (dialog) => {
      person.faults.push(`dialog: ${dialog.message()}`);
      return dialog.dismiss();
    });
    return Object.assign(person, { context, page, node });
  }

  /** Somebody who has signed in as people do. */
  static async signedIn(site, name, options = {}) {
    const person = await Person.at(options.node ?? site.nodes[0], options);
    person.name = name;
    await person.page.goto('/');
    await person.page.getByLabel('Access token').fill(site.tokens[name]);
    await person.page.getByRole('button', { name: 'Sign in', exact: true }).click();
    await person.page.getByRole('heading', { name: 'Programme' }).waitFor();
    return person;
  }

  async leave() {
    await this.context.close();
  }

  /** Follows a link of the navigation. */
  async go(place) {
    await this.page.getByRole('navigation', { name: 'Main' }).getByRole('link', { name: place }).click();
  }

  /** Opens one filter of the inbox. */
  async inbox(filter) {
    await this.go('Inbox');
    await this.page.getByRole('navigation', { name: 'Filters of the inbox' }).getByRole('link', { name: filter }).click();
  }

  /** Keeps a picture of the page, or of the top of a very long one. */
  async picture(name) {
    const clip = { x: 0, y: 0, width: PICTURE_PIXELS, height: PICTURE_PIXELS };
    await this.page.screenshot({ path: join(SCREENSHOTS, `${name}.png`), fullPage: true, clip, animations: 'disabled' });
  }

  /** The serious faults that axe finds on the page, as lines of text. */
  async barriers(rules) {
    if (await this.page.evaluate(() => !globalThis.axe)) await this.page.evaluate(axe);
    const options = { resultTypes: ['violations'], ...(rules && { runOnly: { type: 'rule', values: rules } }) };
    const { violations } = await this.page.evaluate((options) => globalThis.axe.run(document, options), options);
    return violations
      .filter(({ impact }) => impact === 'serious' || impact === 'critical')
      .flatMap(({ id, nodes }) => nodes.map(({ target, failureSummary }) => `${id}: ${target}: ${failureSummary}`));
  }

  /** What keeps the page's tables from being cards: a row that is wider than the screen, a cell that lost the head of its column. */
  unlikeCards() {
    return this.page.locator('.scrolls').evaluateAll((regions) =>
      regions.flatMap((region) => {
        const name = region.getAttribute('aria-label');
        const heads = [...region.querySelectorAll('thead th')].map((head) => head.textContent.replace(/ [▲▼]$/, ''));
        const labelled = [...region.querySelectorAll('td[data-label]')];
        const wrong = labelled.filter((cell) => cell.dataset.label !== heads[cell.cellIndex]).map((cell) => `a cell is labelled ${cell.dataset.label}`);
        if (heads.length > 2 && labelled.length === 0) wrong.push('no cell has a label');
        if (region.scrollWidth > region.clientWidth) wrong.push('it scrolls sideways');
        return [...new Set(wrong)].map((fault) => `${name}: ${fault}`);
      }),
    );
  }

  /** Whether one has to scroll sideways to see all of the page. */
  scrollsSideways() {
    return this.page.evaluate(() => document.documentElement.scrollWidth > document.documentElement.clientWidth);
  }
}
