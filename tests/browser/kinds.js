// The kinds of pages that there are, found as people find them: by following links.

import { FULL } from './size.js';

/** The phases whose migrations the small size visits: those with the most to show and to do. */
const MAIN_PHASES = ['approval', 'committed', 'paused', 'quarantined'];
/** Parts of addresses that are names: pages that differ in them alone are of one kind. */
const NAMES = [/[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}/g, /(?<=\/policies\/)[^/]+/, /(?<=\/(nodes|errors|proposals)\/)[^/]+/];

/** What the last walk of each person found: tests that need only the addresses do not walk again. */
const walked = new Map();

/** The same as `kinds`, from an earlier walk of this person where there was one. */
export async function knownKinds(person, site) {
  return walked.get(person.name) ?? kinds(person, site);
}

/**
 * One address of each kind of page that links lead to, and a migration in each phase; links that lead nowhere are faults. `look` is
 * called on each page.
 */
export async function kinds(person, site, look = () => {}) {
  const [found, seen, faults] = [new Map(), new Set(), []];
  const open = ['/console'];
  for (const phase of FULL ? Object.keys(await site.phases()) : MAIN_PHASES) {
    const { items } = await site.call('GET', `/v1/migrations?phase=${phase}&limit=1`);
    // It may have moved on since.
    if (items.length === 0) continue;
    found.set(`/console/migrations/${phase}`, `/console/migrations/${items[0].id}`);
    open.push(`/console/migrations/${items[0].id}`);
  }
  while (open.length > 0) {
    const address = open.shift();
    await person.page.goto(address);
    await look(address);
    const links = await person.page.locator('a[href^="/console"]').evaluateAll((links) => links.map((link) => link.getAttribute('href')));
    for (const link of links) {
      const kind = NAMES.reduce((path, name) => path.replace(name, 'one'), link.split(/[?#]/)[0]);
      if (kind === '/console/migrations/one' || seen.has(kind)) continue;
      seen.add(kind);
      const answer = await person.context.request.get(link);
      if (!answer.ok()) faults.push(`${link}: a link leads to status ${answer.status()}`);
      // The others are files to keep.
      if (!answer.headers()['content-type']?.startsWith('text/html')) continue;
      found.set(kind, link);
      open.push(link);
    }
  }
  walked.set(person.name, { found, faults });
  return { found, faults };
}
