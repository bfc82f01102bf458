// An owner finds out why a table is held, and lets it through.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Person, SCREENS } from '../console/browser.js';
import { look } from '../pages.js';

export function anomalies(site) {
  test('an owner marks the anomaly that holds a table as expected, and it is published; a viewer gets no button', async () => {
    const id = await site.holdOddTable('team-podcasts');
    const vera = await Person.signedIn(site, 'vera');
    await vera.page.goto(`/console/migrations/${id}/anomalies`);
    await vera.page.getByRole('img', { name: 'The figure in the partitions around it' }).first().waitFor();
    assert.equal(await vera.page.getByRole('button', { name: /Mark as expected/ }).count(), 0);
    await vera.leave();

    const olga = await Person.signedIn(site, 'olga');
    const { page } = olga;
    await page.goto(`/console/migrations/${id}`);
    await page.getByRole('link', { name: 'See the findings' }).click();
    await page.getByText('Held: readers do not see it.').waitFor();
    assert.deepEqual(await look(olga, undefined, 'story-anomalies'), []);
    await page.setViewportSize(SCREENS.wide);
    await page.getByRole('button', { name: 'Mark as expected: dt=2025-01-24' }).click();
    await page.waitForURL(`**/console/migrations/${id}`);
    await site.reach('odd', 'committed', 1);
    await page.goto(`/console/migrations/${id}/anomalies`);
    await page.getByText('Marked as expected by olga.').waitFor();
    assert.deepEqual(olga.faults, []);
    await olga.leave();
  });
}
