// What a company runs beside Skein: an OpenID Connect provider, a mail server and a chat. All speak TLS with a private authority.
import { execFileSync } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';

import { loadProvider, SMTPServer } from '../packages.js';

export const CLIENT_SECRET = 'a secret/with+signs of the client';
export const MAIL_PASSWORD = 'the password of the mailbox';
/** Everybody's groups at the provider. */
const GROUPS = { anna: ['sales', 'data-radio'], root: ['platform'], guest: ['sales'] };

/** Makes an authority and a certificate for localhost. */
export function certificates(folder) {
  const newKey = ['req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-days', '2'];
  const openssl = (...more) => execFileSync('openssl', [...newKey, ...more], { cwd: folder, stdio: 'pipe' });
  openssl('-subj', '/CN=company', '-keyout', 'ca.key', '-out', 'ca.pem');
  openssl(
    '-subj', '/CN=localhost', '-keyout', 'key.pem', '-out', 'cert.pem', '-CA', 'ca.pem', '-CAkey', 'ca.key',
    '-addext', 'subjectAltName=DNS:localhost', '-addext', 'basicConstraints=CA:FALSE',
  );
  const read = (name) => readFileSync(join(folder, name));
  return { caFile: join(folder, 'ca.pem'), tls: { key: read('key.pem'), cert: read('cert.pem') } };
}

/** The nodes are at 127.0.0.1, so to a browser `localhost` is another site. */
async function listen(tls) {
  const server = createServer(tls);
  await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve));
  return { server, address: `https://localhost:${server.address().port}` };
}

/** The provider listens at once, and answers once `register` has told it where Skein is. */
export async function identityProvider(tls) {
  const { server, address } = await listen(tls);
  const register = async (publicUrl) => {
    const Provider = await loadProvider();
    const key = generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey.export({ format: 'jwk' });
    const provider = new Provider(address, {
      clients: [{
        client_id: 'skein',
        client_secret: CLIENT_SECRET,
        grant_types: ['authorization_code', 'urn:ietf:params:oauth:grant-type:device_code'],
        redirect_uris: [`${publicUrl}/console/sign-in/callback`],
        backchannel_logout_uri: `${publicUrl}/v1/sign-in/logout`,
        backchannel_logout_session_required: true,
      }],
      jwks: { keys: [key] },
      cookies: { keys: ['a key of the tests'] },
      pkce: { required: () => true },
      claims: { email: ['email', 'email_verified'], groups: ['groups'] },
      features: { deviceFlow: { enabled: true }, backchannelLogout: { enabled: true } },
      findAccount: (_, sub) => ({
        accountId: sub,
        claims: () => ({ sub, email: `${sub}@example.com`, email_verified: true, groups: GROUPS[sub] }),
      }),
    });
    server.on('request', provider.callback());
    return provider;
  };
  return { address, register, close: () => server.close().closeAllConnections() };
}

/** A chat's incoming webhook; `texts` is what it got. */
export async function chat(tls) {
  const { server, address } = await listen(tls);
  const texts = [];
  server.on('request', async (request, response) => {
    texts.push(JSON.parse(await text(request)).text);
    response.end('ok');
  });
  return { address: `${address}/hooks/secret-path`, texts, close: () => server.close().closeAllConnections() };
}

/** An SMTP server that wants a login; `mails` is what it got. `options` are those of smtp-server. */
export async function mailServer(options) {
  const mails = [];
  const server = new SMTPServer({
    disableReverseLookup: true,
    onAuth: ({ username, password }, _, done) => done(password === MAIL_PASSWORD ? null : new Error('wrong password'), { user: username }),
    onData: async (stream, { envelope, secure }, done) => {
      // Quoted-printable breaks long lines, and escapes `=`.
      const body = (await text(stream)).replaceAll('=\r\n', '').replaceAll('=3D', '=');
      mails.push({ to: envelope.rcptTo.map((one) => one.address), secure, body });
      done();
    },
    ...options,
  });
  // A client that refuses the certificate hangs up.
  const errors = [];
  server.on('error', (error) => errors.push(error));
  await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve));
  return { port: server.server.address().port, mails, errors, close: () => server.close() };
}
