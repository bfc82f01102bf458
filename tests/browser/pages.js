// Every page, for everybody, on every screen: nobody is shut out, nothing scrolls sideways, nothing complains.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Person, SCREENS } from './console/browser.js';
import { knownKinds } from './kinds.js';
import { FULL } from './size.js';

export function pages(site) {
  for (const name of FULL ? ['adam', 'vera'] : ['adam']) {
    test(`every page is for everybody, signed in as ${name}`, async () => {
      const person = await Person.signedIn(site, name);
      const { found, faults: deadLinks } = await knownKinds(person, site);
      const faults = [...deadLinks];
      for (const [kind, address] of found) {
        const picture = `${name}${kind.replace(/\W+/g, '-')}`;
        faults.push(...(await look(person, address, picture)).map((fault) => `${address}: ${fault}`));
      }
      assert.deepEqual([...faults, ...person.faults], []);
      await person.leave();
    });
  }
}

/** What is wrong with a page (without an address, the open one) on a wide and a narrow screen, by day and by night. */
export async function look(person, address, name) {
  const { page } = person;
  const faults = [];
  if (address) await page.goto(address);
  for (const [screen, size] of Object.entries(SCREENS)) {
    await page.setViewportSize(size);
    for (const colorScheme of ['light', 'dark']) {
      await page.emulateMedia({ colorScheme });
      const what = `${screen} ${colorScheme}`;
      // The small size has each screen and each scheme once, and no pictures.
      if (!FULL && (screen === Object.keys(SCREENS)[0]) !== (colorScheme === 'light')) continue;
      // Colours are all that the scheme changes.
      const rules = colorScheme === 'dark' ? ['color-contrast'] : undefined;
      faults.push(...(await person.barriers(rules)).map((fault) => `${what}: ${fault}`));
      // A viewer's pages are an administrator's with less on them.
      if (FULL && (person.name !== 'vera' || colorScheme === 'light')) await person.picture(`${name}-${screen}-${colorScheme}`);
    }
    if (await person.scrollsSideways()) faults.push(`${screen}: it scrolls sideways`);
  }
  faults.push(...(await person.unlikeCards()));
  return faults;
}
