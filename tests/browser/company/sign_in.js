// People sign in with the company's account, at a real OpenID Connect provider.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';

import { Person } from '../console/browser.js';
import { until } from '../site/until.js';
import { CLIENT_SECRET } from './services.js';

/** A browser that loads nothing from elsewhere: the provider's own pages name a web font. */
export async function visitor(company, options) {
  const person = await Person.at(company.nodes[0], options);
  await person.context.route((address) => !['localhost', '127.0.0.1'].includes(address.hostname), (route) => route.abort());
  return person;
}

async function atProvider({ page }, name) {
  await page.locator('[name=login]').fill(name);
  await page.locator('[name=password]').fill('any');
  await page.getByRole('button', { name: 'Sign-in' }).click();
  await page.getByRole('button', { name: 'Continue' }).click();
}

export async function signInAs(person, name) {
  await person.page.getByRole('link', { name: 'Sign in with Example Corp' }).click();
  await atProvider(person, name);
}

async function opens(node, person) {
  await node.call('GET', '/v1/status?current=true', { token: node.token });
  const { name, value } = person.session;
  return (await node.ask('GET', '/console', { headers: { cookie: `${name}=${value}` } })).status === 200;
}

async function signedIn(company, name, options) {
  const person = await visitor(company, options);
  await person.page.goto('/console/policies');
  await signInAs(person, name);
  await person.page.getByRole('heading', { name: 'Policies' }).waitFor();
  person.session = (await person.context.cookies()).find((cookie) => cookie.name === '__Host-skein_session');
  return person;
}

export function signIn(company) {
  const openOn = (person) => Promise.all(company.nodes.map((node) => opens(node, person)));

  test('a person without scripts signs in at the provider, lands on the page they wanted, and signs out on all nodes', async () => {
    const anna = await signedIn(company, 'anna', { scripts: false });
    assert.match(await anna.page.locator('header').innerText(), /user:anna@example\.com/);
    assert.deepEqual(await openOn(anna), [true, true, true]);
    assert.equal((await anna.page.goto('/console/tokens')).status(), 403);
    await anna.page.getByRole('button', { name: 'Sign out' }).click();
    await anna.page.getByRole('heading', { name: 'Sign in' }).waitFor();
    assert.deepEqual(await openOn(anna), [false, false, false]);
    await anna.leave();
  });

  test('signing out at the provider ends the session in Skein', async () => {
    const root = await signedIn(company, 'root');
    assert.equal((await root.page.goto('/console/tokens')).status(), 200);
    await root.page.goto(`${company.identity.address}/session/end`);
    await root.page.getByRole('button', { name: 'Yes, sign me out' }).click();
    await root.page.getByRole('heading', { name: 'Sign-out Success' }).waitFor();
    assert.deepEqual(await openOn(root), [false, false, false]);
    await root.leave();
  });

  test('a person whose groups have no role is told so, on a page without barriers', async () => {
    const guest = await visitor(company);
    await guest.page.goto('/');
    await guest.picture('sign-in-with-provider');
    await signInAs(guest, 'guest');
    await guest.page.getByRole('alert').getByText('none of their groups has a role').waitFor();
    assert.deepEqual(await guest.barriers(), []);
    await guest.picture('sign-in-without-role');
    await guest.leave();
  });

  test('skein login signs a terminal in through a browser, and skein logout ends it', async () => {
    const node = company.nodes[1];
    const login = company.skein('login', '--server', node.address, '--ca-file', join(node.folder, 'data', 'ca.pem'));
    const [address] = await until('the terminal shows an address', () => login.printed.match(/https:\/\/localhost\S+user_code=\S+/));
    const anna = await visitor(company);
    await anna.page.goto(address);
    await anna.page.getByRole('button', { name: 'Continue' }).click();
    await atProvider(anna, 'anna');
    assert.equal(await login.ended, 0, login.printed);
    await anna.leave();
    const who = company.skein('whoami', '-o', 'json');
    assert.equal(await who.ended, 0, who.printed);
    const { name, roles, teams } = JSON.parse(who.printed);
    assert.deepEqual({ name, roles, teams }, { name: 'user:anna@example.com', roles: ['operator', 'approver'], teams: ['radio'] });
    assert.equal(await company.skein('logout').ended, 0);
    const { items } = await node.call('GET', '/v1/audit?limit=2', { token: node.token });
    assert.deepEqual(items.map(({ actor, action }) => `${actor} ${action}`), [`${name} signed_out`, `${name} signed_in`]);
    assert.notEqual(await company.skein('whoami').ended, 0);
    for (const one of company.nodes) assert.ok(![CLIENT_SECRET, 'skein_session_', 'eyJ'].some((secret) => one.log().includes(secret)));
  });
}
