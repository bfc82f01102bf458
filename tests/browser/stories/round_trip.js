// What the console is for: a team moves a dataset, from the choice to the report, and takes it back.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Person } from '../console/browser.js';
import { until } from '../site/until.js';

export function roundTrip(site) {
  for (const [scripts, dataset] of [[true, 'podcasts.episodes'], [false, 'podcasts.shows']]) {
    const how = scripts ? 'and watches it' : 'without scripts';
    test(`an owner moves a dataset, sees the report and takes it back, ${how}`, async () => {
      const olga = await Person.signedIn(site, 'olga', { scripts });
      const paul = await Person.signedIn(site, 'paul', { scripts, node: site.nodes[1] });

      await submit(olga, dataset);
      await olga.page.getByRole('link', { name: 'All of them in a list' }).click();
      await olga.page.getByRole('link', { name: dataset }).click();
      await reaches(olga, 'approval', scripts);
      assert.equal(await olga.page.getByRole('button', { name: 'Approve' }).count(), 0, 'operators approve nothing');

      await paul.go('Approvals');
      await paul.page.getByRole('link', { name: dataset }).click();
      await paul.page.getByRole('heading', { name: 'From source to target' }).waitFor();
      await paul.page.getByRole('region', { name: 'Sample rows' }).waitFor();
      await confirmed(paul, 'Approve', 'Approve 1 plan?', 'the listeners wait for it');
      await paul.page.getByText('Approved 1 plan.').waitFor();

      await reaches(olga, 'published as', scripts);
      await olga.page.getByText('writers moved (required)').waitFor();
      await olga.page.getByRole('listitem').filter({ hasText: 'the listeners wait for it' }).waitFor();
      await olga.page.getByRole('link', { name: 'Evidence' }).click();
      await olga.page.getByRole('heading', { name: 'The whole table' }).waitFor();
      await olga.page.getByRole('link', { name: 'Overview' }).click();
      await confirmed(olga, 'Roll back', `Roll back ${dataset}?`, 'a column was forgotten');
      await olga.page.getByText('Started to roll back 1 migration.').waitFor();
      await reaches(olga, 'rolled back', scripts);

      for (const person of [olga, paul]) {
        assert.deepEqual(person.faults, []);
        await person.leave();
      }
    });
  }
}

/** From the source's tables to a submitted policy of one of them. */
async function submit({ page }, dataset) {
  await page.getByRole('link', { name: 'New migration' }).click();
  await page.getByRole('radio', { name: 'legacy' }).check();
  await page.getByLabel('Name', { exact: true }).fill(dataset);
  await page.getByRole('button', { name: 'Search', exact: true }).click();
  await page.getByRole('checkbox', { name: `Select ${dataset}` }).check();
  await page.getByRole('button', { name: 'Next: Rules' }).click();
  await page.getByRole('heading', { name: 'New migration' }).waitFor();
  await page.getByText('required checks, quiet time and probation').click();
  assert.match(await page.getByLabel('Required before a cut-over').inputValue(), /writersMoved/);
  await page.getByLabel('Probation').fill('7d');
  await page.getByRole('button', { name: 'Next: Plan and submit' }).click();
  await page.getByText('The table is planned.').waitFor();
  await page.getByRole('button', { name: 'Submit', exact: true }).click();
}

/** Presses a button, and the same again on the page that asks. */
async function confirmed({ page }, button, question, comment) {
  await page.getByRole('button', { name: button }).click();
  await page.getByRole('heading', { name: question }).waitFor();
  await page.getByLabel('Comment').fill(comment);
  await page.getByRole('button', { name: button }).click();
}

/** Waits until the page says that its migration is in a phase. Pages with scripts say so by themselves, others when one looks again. */
async function reaches({ page }, phase, scripts) {
  const standing = page.getByRole('region', { name: 'Where it is' }).getByRole('status').filter({ hasText: phase });
  if (scripts) return standing.waitFor();
  return until(`the page says ${phase}`, async () => (await standing.count()) > 0 || (await page.reload(), false));
}
