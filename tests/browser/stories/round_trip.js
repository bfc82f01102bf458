// What the console is for: a team moves a dataset, from the choice to the report, and takes it back.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Person, SCREENS } from '../console/browser.js';
import { look } from '../pages.js';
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

      await paul.inbox('Approvals');
      await paul.page.getByRole('link', { name: dataset }).click();
      await paul.page.getByRole('heading', { name: 'From source to target' }).waitFor();
      await paul.page.getByRole('region', { name: 'Sample rows' }).waitFor();
      await confirmed(paul, 'Approve', 'Approve 1 plan?', 'the listeners wait for it');
      await paul.page.getByText('Approved 1 plan.').waitFor();

      await reaches(olga, 'published as', scripts);
      await olga.page.getByText('writers moved (required)').waitFor();
      await olga.page.getByRole('link', { name: 'History' }).click();
      await olga.page.getByRole('listitem').filter({ hasText: 'the listeners wait for it' }).waitFor();
      await olga.page.getByRole('link', { name: 'Evidence' }).click();
      await olga.page.getByRole('heading', { name: 'The whole table' }).waitFor();
      await olga.page.getByRole('link', { name: 'Overview' }).click();
      if (scripts) await changePolicy(site, olga, paul, dataset);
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
  await page.getByText('required checks, quiet time, probation and time slot').click();
  assert.match(await page.getByLabel('Required before a cut-over').inputValue(), /writersMoved/);
  await page.getByLabel('Probation').fill('7d');
  await page.getByRole('button', { name: 'Next: Plan and submit' }).click();
  await page.getByText('The table is planned.').waitFor();
  await page.getByRole('button', { name: 'Submit', exact: true }).click();
}

/** The approver rejects a version that would end approvals, approves one, and approves one that adds a table. */
async function changePolicy(site, olga, paul, dataset) {
  const tablePage = olga.page.url();
  const { policy } = (await site.call('GET', `/v1/migrations/${dataset}`)).row;
  const { document } = await site.call('GET', `/v1/policies/${policy}`);
  // Each of these versions replaces the newest one, whatever that is.
  delete document.metadata.baseVersion;
  const apply = (changes) => site.call('POST', '/v1/policies', { ...document, spec: { ...document.spec, ...changes } });
  const sees = ({ page }, text) => page.getByText(text).first().waitFor();
  const seesChange = ({ page }, hasText) => page.getByRole('listitem').filter({ hasText }).waitFor();
  // Paul uses another node, which can be behind.
  const catchUp = () => paul.node.call('GET', `/v1/policies/${policy}?current=true`, { token: site.tokens.paul });
  const review = async () => {
    await catchUp();
    await paul.page.goto(`/console/approvals?policy=${policy}`);
  };

  await apply({ approval: { required: false } });
  await review();
  await seesChange(paul, /spec.approval.required false/);
  await paul.picture('version-alone');

  await olga.page.goto(`/console/policies/${policy}`);
  await sees(olga, 'Document in force (version 1)');
  assert.doesNotMatch(await olga.page.locator('pre.script').innerText(), /required: false/);
  await olga.picture('version-pending');
  await olga.page.getByRole('link', { name: 'Change the pending version' }).click();
  await sees(olga, 'You are changing version 2');
  await olga.page.getByRole('button', { name: 'Edit the YAML' }).click();
  const editor = olga.page.getByLabel('The policy in YAML');
  await editor.fill((await editor.inputValue()).replace(/probation: \w+/, 'probation: 1d'));
  await olga.page.getByRole('button', { name: 'Next: Plan and submit' }).click();
  await seesChange(olga, /spec.approval.required false/);
  await olga.picture('version-editor');
  await olga.page.getByRole('button', { name: 'Submit', exact: true }).click();
  await sees(olga, 'The new version takes effect once it is approved.');

  // Paul's page still shows version 2.
  await catchUp();
  await paul.page.getByRole('button', { name: 'Approve version 2' }).click();
  await sees(paul, 'decided or replaced since the page was loaded');
  assert.match(paul.faults.pop(), /status of 409/);
  await review();
  await confirmed(paul, 'Reject', 'Reject version 3?', 'approvals stay');
  await sees(paul, 'was rejected by paul (approvals stay). Version 1 stays in force.');
  await paul.picture('version-rejected');

  document.spec.cutover.probation = '2d';
  await apply({});
  await review();
  await confirmed(paul, 'Approve', 'Approve version 4?', 'two days are enough');
  await sees(paul, '4, approved by paul');

  await apply({ source: { ...document.spec.source, include: [dataset, 'podcasts.chapters'] } });
  await review();
  await seesChange(paul, /spec.source.include podcasts.chapters/);
  await sees(paul, 'which are planned once it is approved: podcasts.chapters');
  await paul.picture('version-with-table');
  assert.deepEqual(await look(paul, undefined, 'story-version'), []);
  await paul.page.setViewportSize(SCREENS.wide);
  await confirmed(paul, 'Approve', 'Approve version 5?', 'chapters too');
  await sees(paul, '5, approved by paul');
  await site.reach(policy, 'approval', 1);
  await review();
  await confirmed(paul, 'Approve', 'Approve 1 plan?', 'its plan too');
  await site.reach(policy, 'committed', 2);
  await olga.page.goto(tablePage);
}

/** Presses a button, and the same again on the page that asks. */
export async function confirmed({ page }, button, question, comment) {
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
