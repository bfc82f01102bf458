// Three nodes as processes, and their API.
import { execFileSync, spawn } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { mkdirSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { request } from 'node:https';
import { createServer } from 'node:net';
import { basename, join } from 'node:path';

import { until } from './until.js';

const PROGRAM = process.env.SKEIN_TEST_NODE;
/** Jobs that a node runs at once. The tables of `royalties` and `masters` block four, and one node may own them all. */
const SLOTS = 5;

/** An answer of the API that is an error. */
export class Refused extends Error {
  constructor(method, path, status, body) {
    super(`${method} ${path}: ${status} ${body}`);
    this.status = status;
    this.code = parsed(body)?.code;
  }
}

function parsed(body) {
  try {
    return JSON.parse(body);
  } catch {
    return undefined;
  }
}

/** A node: a process with a folder of its own. */
export class Node {
  #process;

  constructor(folder, listen, fleetListen) {
    Object.assign(this, { folder, listen, fleetListen });
  }

  /** Where a browser finds it. */
  get address() {
    return `https://${this.listen}`;
  }

  get pid() {
    return this.#process.pid;
  }

  start(sections, joining, variables = {}) {
    const config = join(this.folder, 'node.yaml');
    const node = { name: `skein-${basename(this.folder)}`, listen: this.listen, dataDir: join(this.folder, 'data'), slots: SLOTS, ...sections.node };
    // JSON is YAML. Nodes of a test vote at once.
    writeFileSync(config, JSON.stringify({ fleet: { listen: this.fleetListen, stableSeconds: 1 }, ...sections, node }));
    const log = openSync(join(this.folder, 'node.log'), 'a');
    const join_ = joining ? ['--join', joining.member] : [];
    const environment = joining ? { SKEIN_JOIN_TOKEN: joining.token } : {};
    this.#process = spawn(PROGRAM, ['--config', config, ...join_], {
      env: { ...process.env, ...variables, ...environment },
      stdio: ['ignore', log, log],
    });
  }

  async ready() {
    await until(`${this.listen} is ready`, async () => {
      if (this.#process.exitCode !== null) throw new Error(`the node ended:\n${this.log()}`);
      return this.call('GET', '/readyz').then(() => true, () => false);
    });
  }

  log() {
    return readFileSync(join(this.folder, 'node.log'), 'utf8');
  }

  /** What opens everything on every node. */
  get token() {
    return readFileSync(join(this.folder, 'data', 'token'), 'utf8').trim();
  }

  /** The fleet's own certificate authority. */
  get authority() {
    return readFileSync(join(this.folder, 'data', 'ca.pem'));
  }

  /** By default, as a machine that loses its power. */
  async kill(signal = 'SIGKILL') {
    if (this.#process.exitCode !== null || this.#process.signalCode !== null) return;
    const ended = new Promise((resolve) => this.#process.once('exit', resolve));
    this.#process.kill(signal);
    await ended;
  }

  /** Calls the API; the answer's document, or its text. A text is sent as it is, anything else as JSON. */
  async call(method, path, { token, body, headers = {} } = {}) {
    const { status, text } = await this.ask(method, path, {
      body: body === undefined || typeof body === 'string' ? body : JSON.stringify(body),
      headers: { ...(token && { authorization: `Bearer ${token}` }), ...(body && { 'content-type': 'application/json' }), ...headers },
    });
    if (status >= 400) throw new Refused(method, path, status, text);
    return parsed(text) ?? text;
  }

  /** Any request; status, headers and text of its answer. */
  ask(method, path, { body, headers = {} } = {}) {
    return new Promise((resolve, reject) => {
      const [host, port] = this.listen.split(':');
      const asked = request({ host, port, method, path, headers, ca: this.authority, agent: false }, (answer) => {
        let text = '';
        answer.setEncoding('utf8').on('data', (part) => (text += part)).on('error', reject);
        answer.on('end', () => resolve({ status: answer.statusCode, headers: answer.headers, text }));
      });
      asked.on('error', reject).end(body);
    });
  }
}

/** Founds a fleet below `folder`, a node for each of `names`, with these sections in their configurations. They may be a function of the nodes. `variables` go into their environment. */
export async function found(folder, given, names = ['a', 'b', 'c'], variables = {}) {
  const nodes = [];
  for (const name of names) {
    nodes.push(new Node(join(folder, name), await freeAddress('tcp'), await freeAddress('udp')));
  }
  const [first, ...others] = nodes;
  const sections = typeof given === 'function' ? given(nodes) : given;
  const init = ['init', '--dir', first.folder, '--listen', first.listen, '--fleet-listen', first.fleetListen];
  execFileSync(PROGRAM, init, { env: { ...process.env, ...variables }, stdio: ['ignore', 'ignore', 'inherit'] });
  first.start(sections, undefined, variables);
  await first.ready();
  for (const node of others) {
    mkdirSync(node.folder, { recursive: true });
    const { token } = await first.call('POST', '/v1/fleet/tokens', { token: first.token, body: {} });
    node.start(sections, { member: first.fleetListen, token }, variables);
    await node.ready();
  }
  await until('all nodes vote', async () => {
    const { voters, quorum } = await first.call('GET', '/v1/fleet', { token: first.token });
    return quorum && voters.length === nodes.length;
  });
  return nodes;
}

/** An address of this machine whose port is free. */
export async function freeAddress(kind) {
  const socket = kind === 'tcp' ? createServer() : createSocket('udp4');
  await new Promise((resolve) => (kind === 'tcp' ? socket.listen(0, '127.0.0.1', resolve) : socket.bind(0, '127.0.0.1', resolve)));
  const { port } = socket.address();
  await new Promise((resolve) => socket.close(resolve));
  return `127.0.0.1:${port}`;
}
