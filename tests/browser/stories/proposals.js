// An owner lets the agent mend a stuck table, and then asks it for a change.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Person, SCREENS } from '../console/browser.js';
import { look } from '../pages.js';
import { until } from '../site/until.js';

export function proposals(site) {
  test('an owner accepts the proposal for a stuck table and makes a wish; a viewer gets neither rows nor buttons', async () => {
    await site.call('POST', '/v1/policies', {
      apiVersion: 'skein/v1',
      kind: 'MigrationPolicy',
      metadata: { name: 'stuck', owner: 'team-podcasts' },
      spec: {
        source: { connection: 'legacy', include: ['podcasts.hosts'] },
        target: { connection: 'lake', name: 'mended.{table}' },
        schema: { rename: [{ from: '<b>customer</b>', to: 'buyer' }] },
      },
    });
    const open = () => site.call('GET', '/v1/proposals?policy=stuck');
    await until('the agent has a proposal', async () => (await open()).length === 1);
    const vera = await Person.signedIn(site, 'vera');
    await vera.page.goto(`/console/proposals/${(await open())[0].number}`);
    await vera.page.getByRole('region', { name: 'Changed lines of the policy' }).waitFor();
    assert.equal(await vera.page.getByRole('button', { name: 'Accept' }).or(vera.page.getByRole('region', { name: 'Sample rows' })).count(), 0);
    await vera.leave();

    const olga = await Person.signedIn(site, 'olga');
    const { page } = olga;
    const inspect = async (name) => {
      assert.deepEqual(await look(olga, undefined, `story-${name}`), []);
      await page.setViewportSize(SCREENS.wide);
    };
    await olga.inbox('Proposals');
    await page.getByRole('link', { name: 'skip the rule rename of <b>customer</b>' }).click();
    await page.getByRole('region', { name: 'Sample rows' }).waitFor();
    await inspect('proposal');
    await page.getByRole('button', { name: 'Accept' }).click();
    await site.reach('stuck', 'approval', 1);
    await page.getByLabel('What should change?').fill('upper-case the owner');
    await page.getByRole('button', { name: 'Ask the agent' }).click();
    await page.getByText('changes values').waitFor();
    await inspect('wish');
    await page.getByRole('button', { name: 'Dismiss' }).click();
    await page.getByText('No proposal waits for you.').waitFor();
    assert.deepEqual(olga.faults, []);
    await olga.leave();
  });
}
