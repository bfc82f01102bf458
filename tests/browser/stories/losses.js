// An owner accepts the loss for which a table is paused.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Person, SCREENS } from '../console/browser.js';
import { look } from '../pages.js';

export function losses(site) {
  test('an owner accepts a loss, and the table is published; a viewer gets no button', async () => {
    const address = `/console/migrations/${await site.pauseLossyTable('team-podcasts')}`;
    const vera = await Person.signedIn(site, 'vera');
    await vera.page.goto(address);
    await vera.page.getByText('1 value that is read as null').first().waitFor();
    assert.equal(await vera.page.getByRole('button', { name: /^Accept/ }).count(), 0);
    await vera.leave();

    const olga = await Person.signedIn(site, 'olga');
    const { page } = olga;
    await page.goto(address);
    assert.deepEqual(await look(olga, undefined, 'story-loss'), []);
    await page.setViewportSize(SCREENS.wide);
    await page.getByRole('button', { name: 'Accept nulledValues' }).click();
    await page.getByRole('button', { name: 'Accept the loss' }).click();
    await site.reach('lossy', 'committed', 1);
    assert.deepEqual(olga.faults, []);
    await olga.leave();
  });
}
