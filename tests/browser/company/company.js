// Three nodes that use a company's identity provider, mail server and chat.
import { execFile, execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { globalAgent } from 'node:https';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';

import { found } from '../site/fleet.js';
import { CLIENT_SECRET, MAIL_PASSWORD, certificates, chat, identityProvider, mailServer } from './services.js';

const PROGRAM = process.env.SKEIN_TEST_NODE;

export class Company {
  folder = mkdtempSync(join(tmpdir(), 'skein-company-'));
  nodes = [];
  services = [];

  async open() {
    const { folder } = this;
    Object.assign(this, certificates(folder));
    this.services = [await identityProvider(this.tls), await chat(this.tls), await mailServer(this.tls)];
    [this.identity, this.chat, this.mail] = this.services;
    execFileSync(PROGRAM, ['sample', '--dir', join(folder, 'legacy'), '--datasets', '3', '--rows', '10'], { stdio: 'pipe' });
    const sections = ([first]) => ({
      node: { publicUrl: first.address },
      connections: {
        legacy: { kind: 'hive-files', warehouse: join(folder, 'legacy', 'warehouse'), description: join(folder, 'legacy', 'metastore.json') },
        lake: { kind: 'iceberg', catalogFile: join(folder, 'lake', 'catalog.db'), warehouse: join(folder, 'lake', 'tables') },
      },
      signIn: {
        label: 'Example Corp',
        issuer: this.identity.address,
        clientId: 'skein',
        clientSecret: CLIENT_SECRET,
        caFile: this.caFile,
        scopes: ['email', 'groups'],
        groups: [{ group: 'platform', roles: ['admin'] }, { group: 'data-{team}', roles: ['operator', 'approver'] }],
      },
      messages: this.messages({ port: this.mail.port }),
    });
    this.nodes = await found(folder, sections, ['a', 'b', 'c']);
    this.provider = await this.identity.register(this.nodes[0].address);
    // The provider calls the node when somebody signs out.
    globalAgent.options.ca = this.nodes[0].authority;
  }

  /** The section `messages`, with some settings of the mail server. */
  messages(smtp) {
    return {
      caFile: this.caFile,
      gatherSeconds: 1,
      smtp: { host: 'localhost', user: 'skein', password: MAIL_PASSWORD, from: 'Skein <skein@example.com>', ...smtp },
      receivers: [{ name: 'chat', slack: this.chat.address }, { name: 'owners', email: ['{team}@example.com'], teams: ['radio'] }],
    };
  }

  async close() {
    await Promise.all(this.nodes.map((node) => node.kill()));
    this.services.forEach((service) => service.close());
    rmSync(this.folder, { recursive: true, force: true });
  }

  /** Starts `skein` as somebody without a token. `printed` grows while it runs; `ended` gives its exit code. */
  skein(...words) {
    const run = { printed: '' };
    const child = execFile(join(dirname(PROGRAM), 'skein'), words, { env: { HOME: this.folder }, timeout: 120_000 });
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (part) => (run.printed += part));
    run.ended = new Promise((resolve) => child.once('close', resolve));
    return run;
  }
}
