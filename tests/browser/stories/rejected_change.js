// A change that is rejected leaves the approved tables alone, and its author learns who rejected it and why.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Person, SCREENS } from '../console/browser.js';
import { look } from '../pages.js';
import { confirmed } from './round_trip.js';

const REJECTION = 'Version 2 of policy reruns was rejected by paul (we still need the clips).';

export function rejectedChange(site) {
  test('a rejected change cancels no table, and its author sees who rejected it and why', async () => {
    site.addTables(['reruns.clips', 'reruns.shows', 'reruns.talks']);
    await site.apply('reruns', 'team-podcasts', 'reruns', { run: { after: ['not-applied-yet'] } });
    await site.reach('reruns', 'approval', 3);
    await site.approve(await site.migrations('reruns'));
    await site.reach('reruns', 'ready', 3);
    const tables = async () => (await site.migrations('reruns')).map(({ id, phase, plan }) => ({ id, phase, plan }));
    const approved = await tables();

    const { document } = await site.call('GET', '/v1/policies/reruns');
    const changed = structuredClone(document);
    changed.spec.source.exclude = ['reruns.clips'];
    changed.spec.schema = { add: [{ name: 'origin', type: 'string', default: 'hive' }] };
    await site.nodes[0].call('POST', '/v1/policies?reason=nobody%20plays%20clips', { token: site.tokens.olga, body: changed });
    assert.deepEqual(await tables(), approved);

    const paul = await Person.signedIn(site, 'paul');
    await paul.page.goto('/console/approvals?policy=reruns');
    await paul.page.getByText('that are cancelled: reruns.clips').waitFor();
    await paul.page.getByText('start again with a new plan: reruns.shows, reruns.talks').waitFor();
    await confirmed(paul, 'Reject', 'Reject version 2?', 'we still need the clips');
    await paul.page.getByText(REJECTION).waitFor();
    assert.deepEqual(await tables(), approved);
    assert.deepEqual(paul.faults, []);
    await paul.leave();

    const olga = await Person.signedIn(site, 'olga');
    const { page } = olga;
    await page.goto('/console/migrations/reruns.clips');
    await page.getByText(REJECTION).waitFor();
    await page.goto('/console/inbox');
    await page.getByRole('link', { name: REJECTION }).click();
    await page.getByRole('row', { name: /^2 .*rejected by paul .* by olga .*nobody plays clips/ }).waitFor();
    await page.getByRole('row', { name: /^1 .*in force/ }).waitFor();
    assert.deepEqual(await look(olga, undefined, 'story-rejected-change'), []);
    await page.setViewportSize(SCREENS.wide);
    assert.deepEqual(olga.faults, []);
    await olga.leave();

    // The plans that were approved before the change still run.
    document.spec.run.after = [];
    delete document.metadata.baseVersion;
    await site.call('POST', '/v1/policies', document);
    await site.reach('reruns', 'committed', 3);
    assert.deepEqual(await tables(), approved.map((table) => ({ ...table, phase: 'committed' })));
  });
}
