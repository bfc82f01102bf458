// The node that serves the console dies: whoever looked at it goes on at another one, signed in, and misses nothing.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Person } from './console/browser.js';
import { until } from './site/until.js';

/** Migrations that go on while the node dies. */
const WORK = 40;

export function failover(site) {
  test('a live page repeats a refresh that has failed', async () => {
    const adam = await Person.signedIn(site, 'adam');
    // Without its stream, nothing else refreshes the page.
    await adam.page.route(/\/console\/events/, (route) => route.abort());
    await Promise.all([adam.page.waitForRequest(/\/console\/events/), adam.page.reload()]);
    const address = adam.page.url();
    const failures = [(route) => route.abort(), (route) => route.fulfill({ status: 503, body: '' })];
    await adam.page.route(address, (route) => (failures.length > 0 ? failures.shift()(route) : route.continue()));
    const refreshed = adam.page.waitForResponse((response) => response.url() === address && response.ok());
    await adam.page.locator('#stream').dispatchEvent('changed');
    await refreshed;
    assert.equal(failures.length, 0);
    await adam.leave();
  });

  test('a live page says so if its stream cannot be opened, and tries again', async () => {
    const adam = await Person.signedIn(site, 'adam');
    let isReachable = false;
    await adam.page.route(/\/console\/events/, (route) => (isReachable ? route.continue() : route.abort()));
    await adam.page.reload();
    await adam.page.getByText('Connection lost').waitFor();
    isReachable = true;
    await adam.page.getByText('Connected again').waitFor();
    await adam.leave();
  });

  test('a live page says that its session has ended when its token is revoked', async () => {
    site.tokens.rita = (await site.call('POST', '/v1/tokens', { name: 'rita', roles: ['viewer'] })).token;
    const rita = await Person.signedIn(site, 'rita');
    const connected = rita.page.waitForResponse(/\/console\/events.*node_removed/);
    // No event refreshes this page, which would lead to the sign-in.
    await rita.page.goto('/console/activity?kind=node_removed');
    await connected;
    await site.call('DELETE', '/v1/tokens/rita');
    await rita.page.getByText('Your session has ended').waitFor();
    await rita.page.reload();
    await rita.page.getByLabel('Access token').waitFor();
    await rita.leave();
  });

  test('when its node is killed, a browser goes on at another one, signed in, with every event', async () => {
    const [first, dying, third] = site.nodes;
    // Work that the store holds could take every slot of the node that inherits it.
    const held = (await site.migrations('masters')).filter(({ phase }) => phase === 'execution' || phase === 'validation');
    if (held.length > 0) await site.act('cancel', held, 'their store does not answer');
    const adam = await Person.signedIn(site, 'adam', { node: dying });
    const { events: [{ index: start }] } = await site.call('GET', '/v1/events?limit=1');
    await adam.page.exposeFunction('told', (events) => told.push(...events));
    const told = [];
    await follow(adam, site.tokens.adam, start);

    const ads = (await site.migrations('ads', 'approval')).slice(0, WORK);
    // The others may be published before the node is dead, so the last one waits for that.
    await site.approve(ads.slice(0, -1));
    await until('the browser hears of it', () => told.length > ads.length);
    await dying.kill();
    const heard = told.length;
    await adam.page.getByText('Connection lost').waitFor();

    await adam.page.goto(`${third.address}/console/migrations/${ads[0].id}`);
    await adam.page.getByRole('button', { name: 'Sign out' }).waitFor();
    await follow(adam, site.tokens.adam, told.at(-1));
    await site.reach('ads', 'committed', ads.length - 1);
    await site.approve(ads.slice(-1));
    await site.reach('ads', 'committed', ads.length);
    const { index: end } = (await site.call('GET', '/v1/events?limit=1')).events.at(-1);
    await until('the browser has caught up', () => told.at(-1) >= end);
    assert.ok(told.length > heard);
    await site.act('rollback', ads.slice(0, 1), 'to see whether the page says so by itself');
    // The rollback itself may have to wait for the dead node's session to end. Only the page's update is bounded by the browser's timeout.
    await site.reach('ads', 'rolled_back', 1);
    await adam.page.getByRole('region', { name: 'Where it is' }).getByRole('status').filter({ hasText: 'rolled back' }).waitFor();

    const known = [];
    for (let after = start; after < end; after = known.at(-1)) {
      const { events } = await first.call('GET', `/v1/events?after=${after}&limit=1000`, { token: first.token });
      known.push(...events.map(({ index }) => index));
    }
    assert.deepEqual(told.filter((index) => index <= end), known.filter((index) => index <= end));
    await adam.leave();
  });
}

/** Lets the browser itself follow what happens, from its page's node. */
async function follow({ page }, token, after) {
  await page.evaluate(async ([token, after]) => {
    const headers = { authorization: `Bearer ${token}`, accept: 'text/event-stream' };
    const answer = await fetch(`/v1/events?after=${after}`, { headers });
    const reader = answer.body.pipeThrough(new TextDecoderStream()).getReader();
    const read = async () => {
      let rest = '';
      for (;;) {
        const { value, done } = await reader.read();
        if (done) return;
        const messages = (rest + value).split('\n\n');
        rest = messages.pop();
        const events = messages.map((message) => /^data: (\{.*"index":.*)$/m.exec(message)).filter(Boolean);
        if (events.length > 0) await globalThis.told(events.map(([, data]) => JSON.parse(data).index));
      }
    };
    // It ends with its node.
    read().catch(() => {});
  }, [token, after]);
}
