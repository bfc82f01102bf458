// Messages reach a real mail server and a chat's webhook, and their links lead to the right page.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';

import { found } from '../site/fleet.js';
import { until } from '../site/until.js';
import { MAIL_PASSWORD, mailServer } from './services.js';
import { signInAs, visitor } from './sign_in.js';

export function messages(company) {
  test('one e-mail and one chat message tell of the plans that wait, and their link opens them', async () => {
    const [node] = company.nodes;
    const body = {
      apiVersion: 'skein/v1',
      kind: 'MigrationPolicy',
      metadata: { name: 'shows', owner: 'radio' },
      spec: { source: { connection: 'legacy', include: ['*.*'] }, target: { connection: 'lake' }, approval: { required: true } },
    };
    await node.call('POST', '/v1/policies', { token: node.token, body });
    await until('both receivers have it', () => company.mail.mails.length > 0 && company.chat.texts.length > 0);
    const [[mail], [text]] = [company.mail.mails, company.chat.texts];
    const link = `${node.address}/console/approvals?policy=shows`;
    assert.deepEqual([mail.to, mail.secure], [['radio@example.com'], true]);
    assert.match(mail.body, /^Subject: \[Skein\] 3 plans of shows wait for approval\r$/m);
    assert.ok(mail.body.includes(link) && text.startsWith(`<${link}|3 plans of shows wait for approval>`), `${mail.body}\n${text}`);

    const anna = await visitor(company);
    await anna.page.goto(link);
    await signInAs(anna, 'anna');
    await anna.page.getByRole('heading', { name: 'Approvals', exact: true }).waitFor();
    // From another site the browser withholds the session's cookie.
    await anna.page.goto(`${company.identity.address}/.well-known/openid-configuration`);
    await anna.page.evaluate((link) => document.location.assign(link), link);
    await anna.page.getByRole('heading', { name: 'Approvals', exact: true }).waitFor();
    assert.equal(anna.page.url(), link);
    await anna.leave();
    assert.deepEqual([company.mail.mails.length, company.chat.texts.length], [1, 1]);
  });

  test('e-mail goes over TLS from the first byte too, and never to a server without TLS or with an unknown authority', async () => {
    for (const [name, options, smtp, trusted, outcome] of [
      ['implicit', { ...company.tls, secure: true }, { tls: 'implicit' }, true, /^delivered$/],
      ['plain', { disabledCommands: ['STARTTLS'], allowInsecureAuth: true }, {}, true, /STARTTLS/],
      ['unknown', company.tls, {}, false, /UnknownIssuer/],
    ]) {
      const server = await mailServer(options);
      company.services.push(server);
      const section = { ...company.messages({ port: server.port, ...smtp }), caFile: trusted ? company.caFile : undefined };
      const [node] = await found(join(company.folder, name), ([one]) => ({ node: { publicUrl: one.address }, messages: section }), ['a']);
      try {
        const { receivers: [{ why }] } = await node.call('POST', '/v1/messages/test', { token: node.token, body: { receiver: 'owners' } });
        assert.match(why ?? 'delivered', outcome);
        assert.equal(server.mails.length, why ? 0 : 1);
        assert.ok(!node.log().includes(MAIL_PASSWORD));
      } finally {
        await node.kill();
      }
    }
  });
}
