// One story on a real portal and a real fleet. Each test goes on where the one before it ended.
import assert from 'node:assert/strict';
import { after, afterEach, before, test } from 'node:test';
import { chromium } from 'playwright-core';
import { findsBottleneck, findsLog, findsReport } from './oversight.mjs';
import { foundLastWeek } from './past.mjs';
import { Person } from './person.mjs';
import { Portal, until } from './portal.mjs';

const portal = new Portal();
const { site } = portal;
let browser;

before(async () => {
  await portal.open((folder, sections) => foundLastWeek(portal, folder, sections));
  browser = await chromium.launch({ executablePath: process.env.SKEIN_TEST_CHROMIUM, args: ['--disable-gpu'] });
});
afterEach(() => Promise.all(browser?.contexts().map(context => context.close()) ?? []));
after(async () => {
  await browser?.close();
  await portal.close();
});

let broken = false;

/** A test that is skipped once an earlier one has failed. */
function step(name, run) {
  test(name, async t => {
    if (broken) return t.skip();
    try {
      await run(t);
    } catch (error) {
      broken = true;
      await browser
        .contexts()[0]
        ?.pages()[0]
        ?.screenshot({ path: `${process.env.SKEIN_TEST_SCREENSHOTS}/failure.png` });
      throw error;
    }
  });
}

async function visit(name, path) {
  const person = await Person.signIn(browser, portal, name);
  await person.page.goto(path);
  return person;
}

const idOf = async table => (await site.call('GET', `/v1/migrations/${table}`)).row.id;
const inCatalog = (count, filter) =>
  until(`${count} entities have ${filter}`, async () => (await portal.entities('vera', filter)) === count, 300);
const titlesFor = async name =>
  (await portal.call(name, '/notifications/notifications')).body.notifications.map(({ payload }) => payload.title);
const notified = (name, title) =>
  until(`${name} is told ${title}`, async () => (await titlesFor(name)).some(one => title.test(one)), 500);

async function readsDiff(person) {
  await person.seesItem('Changes', /^- owner/);
  await person.seesItem('Changes', /^- +exact duplicates/);
  await person.sees('Sample rows of podcasts.');
  assert.equal(await person.page.getByText('CREATE TABLE').count(), 0);
}

step('the catalog has every migration, and follows a change of phase', async t => {
  t.diagnostic(`${await portal.mirrored()} entities after ${(Date.now() - portal.startedAt) / 1000} s`);
  await inCatalog(
    (await site.phases('lyrics')).quarantined,
    'spec.policy=lyrics,metadata.labels.skein/error-code,metadata.labels.tier=gold',
  );
  const began = Date.now();
  await site.act('pause', (await site.migrations('search')).slice(0, 1), 'later');
  await inCatalog(1, 'spec.policy=search,spec.lifecycle=paused');
  t.diagnostic(`a change of phase after ${(Date.now() - began) / 1000} s`);
});

step("a viewer finds the bottleneck, last week's report, and the log of a removed node", async () => {
  const vera = await visit('vera', '/migrations');
  await findsBottleneck(vera);
  await findsReport(vera);
  await findsLog(vera, site);
});

step('a data owner chooses tables, corrects a rule, reads the plans and submits them', async () => {
  const olga = await visit('olga', '/migrations');
  await olga.sees('Your teams have no migrations yet');
  await olga.press('Migrate tables', 'link');
  await olga.inspect('new', async () => {
    await olga.choose('Source', 'legacy');
    await olga.choose('Target', 'lake');
    await olga.type('Find tables', 'podcasts');
    await olga.sees('8 tables found');
    for (const table of ['episodes', 'shows', 'hosts', 'chapters']) await olga.press(`podcasts.${table}`, 'checkbox');
    await olga.press('Remove rows that are exact duplicates', 'checkbox');
    await olga.press('Drop a column');
    await olga.type(/^Column.*drop/, '<b>nothing</b>');
    await olga.type('Policy name', 'podcasts');
    await olga.press('Show plans');
    await olga.sees('4 cannot, and would go into quarantine');
    await olga.sees('<b>nothing</b>');
    await olga.type(/^Column.*drop/, 'owner');
    await olga.lacks('Submit');
    await olga.press('Show plans');
    await olga.sees('4 tables with the same changes');
    await readsDiff(olga);
  });
  for (const title of ['Notes, columns and SQL', 'podcasts.episodes →', 'All columns', 'Spark SQL'])
    await olga.unfold(title);
  await olga.sees('Columns of podcasts.episodes');
  await olga.sees('CREATE TABLE');
  await olga.press('Submit');
  await olga.sees('Awaiting approval 4');
  await olga.press(/podcasts.episodes/, 'row');
  await olga.sees('This plan waits for an approver');
  await olga.lacks('Approve');
});

step('a viewer finds everything, keeps the filter in the address, and is refused any change', async () => {
  const vera = await visit('vera', '/migrations');
  await vera.inspect('list', () => vera.sees('Rolling back'));
  const search = await vera.page.getByRole('searchbox', { name: 'Search' }).boundingBox();
  assert.ok(search.y + search.height < vera.page.viewportSize().height, `the search is at ${search.y} px`);
  await vera.seesItem('Legend', 'Published');
  assert.match(await vera.page.getByRole('figure').innerText(), /^[\d,]+\s+tables\s+0\s.*\d:\d\d/);
  await vera.inspect('teams', async () => {
    await vera.press('Waves and teams', 'tab');
    await vera.seesItem('Teams', /team-playlists.* published/);
  });
  await vera.press('Tables', 'tab');
  const phases = await site.phases();
  await vera.press(`Cancelled or rolled back ${phases.cancelled + phases.rolled_back}`, 'radio');
  await vera.sees('campaigns.campaign_0001');
  await vera.press(`Done ${phases.committed}`, 'radio');
  await vera.sees('songs.songs_0001');
  await vera.press(/^Need a person/, 'radio');
  await vera.choose('Team', 'team-catalogue');
  await vera.type('Search', 'lyrics_0002');
  await vera.page.waitForURL(/state=attention&team=team-catalogue&text=lyrics_0002/);
  await vera.page.reload();
  await vera.press(/lyrics.lyrics_0002/, 'row');
  await vera.inspect('failed', () => vera.sees('What to do'));
  const { problem } = await site.call('GET', '/v1/migrations/lyrics.lyrics_0002');
  assert.equal(await vera.page.getByText(problem.why.replaceAll('`', '')).count(), 1);
  await vera.lacks('Retry');
  await vera.page.goto('/migrations/new');
  await vera.sees('Skein refused this: FORBIDDEN');
  await vera.screenshot('refused');

  const [{ id, plan }] = await site.migrations('podcasts');
  const decision = { approve: true, items: [{ migration: id, plan }] };
  for (const name of ['vera', 'olga'])
    assert.equal((await portal.call(name, '/skein/decisions', decision)).body.code, 'FORBIDDEN');
  await assert.rejects(site.nodes[0].call('POST', '/v1/decisions', { token: portal.token, body: decision }), {
    status: 403,
  });
  assert.equal((await portal.call('ivan', '/skein/policies', { policy: '' })).body.code, 'PORTAL_FORBIDDEN');
  assert.equal((await portal.call('vera', '/skein/fleet')).status, 404);
  assert.equal((await fetch(`${portal.address}/api/skein/migrations`)).status, 401);
});

step('an approver is notified, approves on the entity page, rejects one, and approves the rest at once', async () => {
  await notified('paul', /waits? for you: podcasts/);
  await inCatalog(4, 'spec.policy=podcasts');
  const paul = await visit('paul', '/catalog/default/group/team-podcasts');
  await paul.inspect('team', () => paul.sees('4 of your 4 tables wait for you'));
  await paul.press('Notifications', 'link');
  await paul.sees('for you: podcasts');
  await paul.screenshot('notifications');
  await paul.press(/for you: podcasts/, 'link');
  await paul.pressPrimary('Review the plans');
  await paul.inspect('plans', () => readsDiff(paul));
  await paul.press('podcasts.episodes', 'link');
  await paul.press('Show in catalog', 'link');
  await paul.sees('olga submitted it');
  await paul.sees('Plan and evidence');
  await paul.sees('episodes-hive');
  await paul.screenshot('entity');
  await paul.page.goto(`${paul.page.url()}/migration`);
  await paul.inspect('approval', () => readsDiff(paul));
  await paul.sees('This plan waits for you');
  await paul.pressPrimary('Approve');
  await paul.type('Reason', 'read it');
  await paul.press('Approve 1');
  await paul.seesPhase('Published');

  await paul.press('Migrations', 'link');
  await paul.press(/podcasts.chapters/, 'row');
  await paul.press('Reject');
  await paul.press('Reject 1');
  await paul.seesPhase('Cancelled');

  const { planned } = await site.call('GET', '/v1/migrations/podcasts.hosts/plan');
  site.spoil({ location: planned.ready.source.location.split(site.warehouse)[1] }, 'changed');
  await paul.press('All migrations', 'link');
  await paul.inspect('bulk', async () => {
    // A forced click does not wait for the layout, which moves while the page loads.
    await paul.page.getByRole('checkbox', { name: /select all/i }).waitFor({ state: 'attached' });
    await paul.page.getByRole('status', { name: 'Loading' }).first().waitFor({ state: 'detached' });
    await paul.page.getByRole('checkbox', { name: /select all/i }).check({ force: true });
    await paul.press('Approve');
    await paul.sees('Skein leaves');
  });
  await paul.press('Approve 2');
  await paul.sees('Published 2');
  await paul.sees('SOURCE_CHANGED');
  await paul.inspect('programme', () => paul.sees('2 published'));
  const icons = paul.page.locator('[data-skein] span', { hasText: /^Published/ }).locator('> svg');
  const colours = await icons.evaluateAll(all => all.map(icon => globalThis.getComputedStyle(icon).color));
  assert.deepEqual(colours, Array(3).fill(colours[0]), 'the legend and both rows');
  await paul.sees('The lake holds 24 rows in 2 published tables');
  await paul.press(/^Blockers/, 'tab');
  await paul.sees(/podcasts.hosts: SOURCE_CHANGED: .*part-00000/);
  await paul.press('Inbox', 'link');
  await paul.inspect('inbox', () => paul.sees('1 table is paused'));
  await paul.sees('See the problem');
  await paul.press('Quarantine', 'tab');
  await paul.page.getByText('1 table is paused').waitFor({ state: 'detached' });
  assert.match(JSON.stringify(await site.call('GET', '/v1/audit?actor=user:default/paul')), /plans_approved.*read it/);
});

step('the owner is told, finds the lineage and the evidence, and rolls a table back', async () => {
  await notified('olga', /published: podcasts/);
  await notified('olga', /1 migration paused for a difference: podcasts/);
  await until(
    'the new dataset depends on the old one',
    async () => {
      const { body } = await portal.call('olga', '/catalog/entities/by-name/resource/default/episodes-iceberg');
      return body.relations.some(
        ({ type, targetRef }) => type === 'dependsOn' && targetRef === 'resource:default/episodes-hive',
      );
    },
    500,
  );
  const olga = await visit('olga', '/catalog/default/resource/episodes-iceberg');
  await olga.inspect('dataset', () => olga.sees('Comes from'));
  await olga.press('legacy:podcasts.episodes', 'link');
  await olga.inspect('evidence', () => olga.sees('target read back'));
  await olga.press('History', 'tab');
  await olga.seesRow('Who did what', /paul/);
  for (const [title, text] of [
    ['Batches', 'Last failure'],
    ['Log', 'Recent log lines'],
  ]) {
    await olga.unfold(title);
    await olga.sees(text);
  }
  await olga.inspect('verification', async () => {
    await olga.press('Evidence', 'tab');
    await olga.press('Verify every row');
    await olga.sees('rows were read on each side');
  });
  await olga.sees('skein consumers scan . --policy podcasts');
  await olga.inspect('readiness', async () => {
    await olga.press('Cut-over', 'tab');
    await olga.sees('items are met');
  });
  const open = await olga.page
    .getByRole('table', { name: 'Open before the cut-over' })
    .locator('tbody tr')
    .allInnerTexts();
  assert.match(open[0], /consumers scanned\s+open, required.*skein consumers scan/s);
  assert.doesNotMatch(open.join(), /\bmet,|`|scan them/);
  await olga.press('Cut over');
  await olga.sees('"consumers scanned" is open');
  await olga.press('Go back');
  const scan = { consumers: [], unreadFiles: 0 };
  await site.call('POST', '/v1/policies/podcasts/consumers', { repository: 'jobs', scan });
  await olga.pressPrimary('Cut over');
  await olga.unfold('Steps and tables');
  await olga.sees('Every row of source and target is compared');
  await olga.confirmsTheCode();
  await olga.confirm(/podcasts.episodes.*14 days/);
  await olga.seesItem('Steps', /Cut over\s*Awaiting approval/);
  await olga.inspect('cutover', () => olga.sees('waits for approval (0 of 1)'));
  for (const name of ['Cut over', 'Approve the cut-over']) await olga.lacks(name);
  const approval = ['/skein/cutovers/1/decision', { decision: 'approve' }];
  assert.equal((await portal.call('vera', ...approval)).status, 403);
  assert.equal((await portal.call('paul', ...approval)).status, 200);
  await olga.pressPrimary('Confirm that the writers are stopped');
  await olga.confirmsTheCode();
  await olga.confirm('podcasts.episodes');
  const timer = olga.page.getByRole('timer');
  await olga.inspect('countdown', () => timer.waitFor());
  const secondsLeft = async () => {
    const [, minutes, seconds] = /^(\d+) min (\d+) s$/.exec(await timer.innerText());
    return 60 * Number(minutes) + Number(seconds);
  };
  const atFirst = await secondsLeft();
  await until('the countdown runs', async () => (await secondsLeft()) < atFirst, 200);
  await olga.pressPrimary('Watch the cut-over');
  await olga.sees('Tables of the policy');
  await olga.press('Give up');
  await olga.page.getByRole('dialog').getByRole('button', { name: 'Give up' }).click();
  await olga.sees('given up at');
  await olga.page.goBack();
  await olga.press('Roll back');
  await olga.press('Roll back 1');
  await olga.seesPhase('Rolled back');
  await olga.sees('readers find an empty table');
  await olga.page.setViewportSize({ width: 390, height: 844 });
  await olga.screenshot('phone');
  await olga.press('All migrations', 'link');
  await olga.sees('The lake holds 12 rows in 1 published table');
  await olga.screenshot('phone-list');
});

step('a template plans and applies as the person who runs it', async () => {
  const olga = await visit('olga', '/create/templates/default/migrate-to-iceberg');
  const values = { name: 'ratings', team: 'team-podcasts', tables: 'podcasts.ratings' };
  await olga.type('Policy name', values.name);
  await olga.type('Team', values.team);
  await olga.type('Tables', values.tables);
  await olga.press('Review');
  await olga.press('Create');
  await olga.sees('Follow the migrations');
  await olga.screenshot('template');
  assert.equal((await site.call('GET', '/v1/policies/ratings')).row.appliedBy, 'user:default/olga');

  for (const [name, why] of [
    ['vera', /FORBIDDEN/],
    ['ivan', /PORTAL_FORBIDDEN/],
    ['olga', /a policy of this name exists/],
  ]) {
    const { body } = await portal.call(name, '/scaffolder/v2/tasks', {
      templateRef: 'template:default/migrate-to-iceberg',
      values: { ...values, tables: 'podcasts.sponsors' },
    });
    const task = `/scaffolder/v2/tasks/${body.id}`;
    await until('the task fails', async () => (await portal.call(name, task)).body.status === 'failed', 200);
    assert.match(JSON.stringify((await portal.call(name, `${task}/events`)).body), why);
  }
});

step('the entity of a migration that is gone is removed', async () => {
  await inCatalog(1, 'spec.source.table=podcasts.ratings');
  const { document } = await site.call('GET', '/v1/policies/ratings');
  document.spec.source.include = ['podcasts.sponsors'];
  await site.call('POST', '/v1/policies', document);
  await inCatalog(0, 'spec.source.table=podcasts.ratings');
  await inCatalog(1, 'spec.source.table=podcasts.sponsors');
});

step('nobody sees names or counts of the tables of other teams', async () => {
  assert.deepEqual([await portal.entities('olga'), await portal.entities('nora')], [5, 0]);
  assert.equal((await portal.call('olga', '/skein/migrations/facets')).body.total, 5);
  assert.equal((await portal.call('nora', '/skein/migrations/facets')).status, 403);
  assert.equal((await portal.call('olga', `/skein/migrations/${await idOf('ads.impressions_0001')}`)).status, 404);
  for (const path of [
    '/skein/reports',
    '/skein/reports.csv',
    '/skein/fleet/bottleneck',
    '/skein/status',
    '/catalog/entities',
    '/catalog/entity-facets?facet=metadata.title',
    '/skein/connections/legacy/tables?limit=1000',
  ]) {
    const { status, text } = await portal.call('olga', path);
    assert.equal(status, 200);
    assert.doesNotMatch(text, /impressions|lyrics|songs|identities/, path);
  }
  assert.equal((await portal.call('olga', '/skein/policies/mixes/bundle')).status, 404);
  assert.equal((await portal.call('nora', '/skein/reports.csv')).status, 403);
  assert.equal((await fetch(`${portal.address}/api/skein/reports.csv`)).status, 401);
  assert.deepEqual(await titlesFor('nora'), []);
});

step('a task is shown only to its creator and to those who see all teams', async () => {
  const list = async (name, query = '') => (await portal.call(name, `/scaffolder/v2/tasks${query}`)).body;
  assert.equal((await list('vera')).tasks.length, 4);
  const { tasks } = await list('olga');
  assert.deepEqual(
    tasks.map(task => task.createdBy),
    ['user:default/olga', 'user:default/olga'],
  );
  for (const query of ['', '?createdBy=user:default/olga']) {
    assert.deepEqual(await list('nora', query), { tasks: [], totalTasks: 0 });
  }
  for (const part of ['', '/events', '/eventstream']) {
    assert.equal((await portal.call('nora', `/scaffolder/v2/tasks/${tasks[0].id}${part}`)).status, 403, part);
  }
});

step('the owner asks the agent for a change, reads it and accepts it', async () => {
  const olga = await visit('olga', '/migrations');
  await olga.press('Inbox', 'link');
  await olga.press('Ask the agent', 'link');
  await olga.choose('Policy', 'ratings');
  await olga.type('What should change?', 'upper-case the name');
  await olga.press('Ask');
  await olga.sees('Sample rows of podcasts.sponsors');
  await olga.inspect('proposal', () => olga.sees('Sample rows of podcasts.sponsors'));
  await olga.press('Accept');
  await olga.page.getByRole('dialog').getByRole('button', { name: 'Accept' }).click();
  await olga.sees('accepted by user:default/olga');
  await until('the new plan waits', async () => (await site.phases('ratings')).approval === 1);
});

step('the owner sees the anomaly that holds a table, and marks it as expected', async () => {
  const olga = await visit('olga', `/migrations/${await site.holdOddTable('team-podcasts')}`);
  await olga.inspect('anomalies', () => olga.sees('Mean of price is higher than usual'));
  await olga.press('Mark as expected');
  await olga.page.getByRole('dialog').getByRole('button', { name: 'Mark as expected' }).click();
  await site.reach('odd', 'committed', 1);
});

step('the owner accepts the loss for which a table is paused', async () => {
  const olga = await visit('olga', `/migrations/${await site.pauseLossyTable('team-podcasts')}`);
  await olga.inspect('loss', () => olga.sees('1 value that is read as null'));
  await olga.press('Accept nulledValues');
  await olga.page.getByRole('dialog').getByRole('button', { name: 'Accept nulledValues' }).click();
  await site.reach('lossy', 'committed', 1);
});

step('the primary buttons take a stuck table through its fix and a second approval to retirement', async () => {
  portal.addTable('guests.people', 'born', ['Jan 1 2000', 'Feb 17 1985', 'Dec 24 1990']);
  portal.addTable('guests.towns', 'name', ['Lund']);
  await site.apply('guests', 'team-podcasts', 'guests', {
    schema: { cast: [{ column: 'born', type: 'date', ifMissing: 'skip' }] },
    cutover: { quiet: '1s', probation: '1s' },
  });
  const page = `/migrations/${await idOf('guests.people')}`;
  const olga = await visit('olga', page);
  await olga.inspect('fix', () => olga.sees('A fix is ready for guests.people'));
  await olga.pressPrimary('Review the fix');
  await olga.pressPrimary('Accept');
  await olga.confirm('Lossless');
  await olga.sees('Review the plans');

  const paul = await visit('paul', '/migrations?policy=guests');
  await paul.pressPrimary('Review the plans');
  await paul.pressPrimary('Approve 2 plans');
  await paul.confirm('guests.people');
  await site.reach('guests', 'committed', 2);

  const { document } = await site.call('GET', '/v1/policies/guests');
  document.spec.schema.add = [{ name: 'origin', type: 'string', default: 'hive' }];
  const unguarded = { ...document, spec: { ...document.spec, approval: { required: false } } };
  await site.call('POST', '/v1/policies', unguarded);
  await paul.pressPrimary('Review the change');
  await paul.sees('Awaiting approval: version 3');
  await paul.seesItem('Changes to the policy', /spec.approval.required false/);
  await notified('paul', /A new version waits for you: guests/);
  await paul.press('Reject version 3');
  await paul.confirm('continue under version 2');
  await paul.sees('Version 3 of policy guests was rejected by paul');
  await paul.page.getByText('All versions').click();
  await paul.seesRow('Versions', /rejected by paul/);
  await paul.screenshot('version-rejected');

  await olga.page.goto('/migrations/new');
  await olga.press(/^Edit as YAML/);
  await olga.type('YAML', JSON.stringify(document));
  await olga.pressPrimary('Show plans');
  await olga.sees('The policy guests exists');
  await olga.press('change that policy', 'link');
  await olga.sees('Change policy guests');
  await olga.type('YAML', JSON.stringify(document));
  await olga.pressPrimary('Show plans');
  await olga.sees('target column origin');
  await olga.seesItem('Changes to the policy', /spec.schema.add.*origin/);
  await olga.screenshot('revision');
  await olga.type(/^Reason/, 'to tell the sources apart');
  await olga.pressPrimary('Submit');
  await olga.sees('to tell the sources apart');
  await olga.sees('It differs from version 2, which is in force');
  await olga.screenshot('version-pending');
  await olga.press(/guests.people/, 'row');
  await olga.seesPhase('Published');
  await olga.press('Sync now');

  await paul.pressPrimary('Review the change');
  await paul.inspect('version', () => paul.seesItem('Changes to the policy', /origin/));
  await paul.sees('Published tables that get new rules');
  await paul.pressPrimary('Approve version 4');
  await paul.page.getByRole('dialog').getByRole('list', { name: 'Changes to the policy' }).waitFor();
  await paul.screenshot('version-dialog');
  await paul.confirm('takes effect');
  await paul.sees('Version 4 is in force, approved by paul.');
  await paul.press(/guests.people/, 'row');

  const usage = `table,reader,count,last_read\nguests.people,<b>dashboard</b>,1200,${new Date().toISOString()}\n`;
  await site.call('POST', '/v1/connections/legacy/usage?import=trino', usage);
  await olga.inspect('usage', async () => {
    await olga.press('Cut-over', 'tab');
    await olga.seesRow('Readers of the old table', /<b>dashboard.*1,200.*trino/);
  });
  for (const [person, button] of [
    [olga, 'Cut over'],
    [paul, 'Approve the cut-over'],
    [olga, 'Confirm that the writers are stopped'],
    [olga, 'Retire'],
  ]) {
    await person.pressPrimary(button);
    await person.confirm('guests.people');
  }
  await olga.seesPhase('Retired');
  // The site's catalog `vault` is locked, so Skein cannot rule out that it uses the old files.
  await olga.sees('No removal is advised');
  await olga.page.getByRole('region', { name: 'Recent readers' }).getByText('<b>dashboard</b>').waitFor();
  await olga.sees(/^Rows\s*3\b/);
  await olga.screenshot('retired');
});

step('the death of a node is not noticed; without Skein the page says so and the catalog stays', async () => {
  const vera = await visit('vera', `/migrations/${await idOf('podcasts.sponsors')}`);
  await vera.seesPhase('Awaiting approval');
  const failed = [];
  vera.page.on('response', response => response.status() >= 500 && failed.push(response.url()));
  await site.nodes[2].kill();
  const { body } = await portal.call('olga', '/skein/actions', {
    action: 'cancel',
    migrations: [await idOf('podcasts.sponsors')],
  });
  assert.equal(body.done, 1);
  await vera.seesPhase('Cancelled');
  await inCatalog(1, 'spec.policy=ratings,spec.lifecycle=cancelled');
  assert.deepEqual(failed, []);

  const total = await portal.mirrored();
  await Promise.all(site.nodes.map(node => node.kill()));
  await vera.sees('What you see below is from before');
  await vera.inspect('away', () => vera.sees('Skein is not reachable'));
  assert.deepEqual([await portal.entities('vera'), await portal.entities('olga')], [total, 9]);
});

test('no page had a script error, a fault of axe or a secret', () => assert.deepEqual(Person.faults, []));
