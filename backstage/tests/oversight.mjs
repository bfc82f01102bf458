// A viewer's part of the story. It changes nothing, so it can be repeated on a running portal.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { LAST_WEEK, NOW } from './past.mjs';

async function plansInBundle(viewer) {
  const { content } = await viewer.download('Download evidence bundle');
  return execFileSync('tar', ['tz'], { input: content, encoding: 'utf8' }).match(/\/plan\.json$/gm).length;
}

export async function findsBottleneck(viewer) {
  await viewer.inspect('bottleneck', async () => {
    // On an idle machine, the stalled source, the locked catalog and the approvals each explain a third of the slots.
    await viewer.sees(/^(Waiting for the (source cold|catalog of vault)|\d+ tables wait for (approval|connection)).*;/);
    await viewer.page.getByText('Where the time went').click();
    await viewer.seesRow('Time of 15 slots', /^source cold \d+ %/);
    await viewer.seesRow('Tables that wait now', /approv/i);
  });
  // Only the source holds up this policy, whatever the machine's load.
  await viewer.page.goto('/migrations?policy=masters');
  await viewer.sees(/^Waiting for the source cold takes \d+ %/);
  await viewer.press('Inbox', 'link');
  await viewer.inspect('blocking', () => viewer.seesRow('Waits for others', /identities.*run\.after/));
  await viewer.press('All migrations', 'link');
}

export async function findsReport(viewer) {
  const { page } = viewer;
  const { monday, wednesday, sunday } = LAST_WEEK;
  // The week may have ended since the story began.
  await page.clock.setFixedTime(NOW);
  await viewer.press('Reports', 'link');
  await viewer.inspect('report-all', () => viewer.seesRow(/policies$/, /^songs team-playlists/));
  await viewer.type('Search', 'quarantined');
  await viewer.seesRow('Tables at the end', /lyrics_0001/);

  await viewer.press('Last week', 'radio');
  await page.waitForURL(new RegExp(`from=${monday}&to=${sunday}$`));
  await viewer.inspect('report', () => viewer.sees(/^3 tables were published; each was read back/));
  await viewer.sees('12 read, 3 removed by rules');
  await viewer.seesRow('Rows removed', /dropDuplicates.*mixes 3 3$/);
  const csv = await viewer.download('Download CSV');
  assert.equal(csv.name, `skein-report-${monday}-to-${sunday}.csv`);
  const lines = csv.content.toString().trim().split('\r\n').slice(1);
  assert.deepEqual(
    lines.map(line => line.split(',')).map(cells => `${cells[0]} ${cells[5]} ${cells[6].slice(0, 10)}`),
    [
      `jingles.plays quarantined ${wednesday}`,
      ...['daily', 'weekly', 'yearly'].map(table => `mixes.${table} committed ${wednesday}`),
    ],
  );

  await viewer.choose('Policy', 'mixes');
  assert.equal(await plansInBundle(viewer), 3);

  await viewer.choose('Team', 'team-radio');
  await viewer.sees('No table was published');
  const { datasets } = JSON.parse((await viewer.download('Download JSON')).content);
  assert.deepEqual(
    datasets.map(({ dataset }) => dataset),
    ['jingles.plays'],
  );
  await page.getByLabel('Last day').fill(monday);
  await viewer.sees('No migration ended or ran in this period');
  await page.getByLabel('First day').fill(wednesday);
  await viewer.sees('the period would end before it begins');
  await viewer.press('Last week', 'radio');
}

/** Begins in last week's report. */
export async function findsLog(viewer, site) {
  const { nodes } = await site.call('GET', '/v1/fleet');
  assert.deepEqual(
    nodes
      .filter(({ standing }) => standing !== 'removed')
      .map(({ name }) => name)
      .sort(),
    ['skein-a', 'skein-b', 'skein-c'],
  );
  await viewer.press('jingles.plays', 'link');
  await viewer.inspect('log', async () => {
    await viewer.press('History', 'tab');
    await viewer.unfold('Log');
    await viewer.press('Only warnings and errors', 'checkbox');
    await viewer.seesRow('Recent log lines', new RegExp(`^${LAST_WEEK.wednesday}.* skein-d (warn|error) .*part-1.gz`));
  });
  await viewer.press('Evidence', 'tab');
  assert.equal(await plansInBundle(viewer), 1);
}
