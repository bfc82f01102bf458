// The return key in a text field searches or checks; it never does what a button would do.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Person } from './console/browser.js';
import { knownKinds } from './kinds.js';
import { FULL } from './size.js';

const FIELDS = 'main input:is(:not([type]), [type=text], [type=search])';
/** Forms that are shown again with what was typed: they change nothing before a button is pressed. */
const SHOWN_AGAIN = /^\/console\/(new|migrations\/[^/]+\/mapping)$/;

export function returnKey(site) {
  test('the return key in a text field changes nothing', async () => {
    const adam = await Person.signedIn(site, 'adam');
    const { page } = adam;
    const sent = [];
    page.on('request', (request) => {
      const { pathname } = new URL(request.url());
      if (request.method() === 'POST' && !SHOWN_AGAIN.test(pathname)) sent.push(`${page.url()} sent a form to ${pathname}`);
    });
    const { found } = await knownKinds(adam, site);
    const before = await latest(site);
    let pressed = 0;
    for (const address of found.values()) {
      await page.goto(address);
      const fields = await page.locator(FIELDS).count();
      let left = false;
      // The small size presses it in the first visible field of each page.
      const most = FULL ? Infinity : pressed + 1;
      for (let at = 0; at < fields && pressed < most; at += 1) {
        // Only a form that was sent leaves another page behind.
        if (left) await page.goto(address);
        left = false;
        const field = page.locator(FIELDS).nth(at);
        await field.evaluate(unfold);
        if (!(await field.isVisible())) continue;
        left = await field.evaluate(({ form }) => !form.querySelector('button').disabled);
        await field.press('Enter');
        await page.waitForLoadState();
        pressed += 1;
      }
    }
    assert.ok(pressed > (FULL ? 20 : 5), `there were ${pressed} fields`);
    assert.deepEqual(sent, []);
    assert.deepEqual(await latest(site), before);
    await adam.leave();
  });
}

/** Opens the collapsed sections around a field. */
function unfold(field) {
  for (let section = field.closest('details'); section; section = section.parentElement.closest('details')) section.open = true;
}

/** The newest record of who changed what. A check shows a preview, which is recorded too but changes nothing. */
async function latest(site) {
  const { items } = await site.call('GET', '/v1/audit?limit=200');
  const change = items.find(({ action }) => action !== 'rows_read');
  assert.ok(change, 'the audit log has only previews');
  return change;
}
