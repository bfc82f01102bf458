// The site of all tests: three nodes with 1,500 migrations in all thirteen phases at once, and people with tokens.
//
// Nothing here pretends: a phase is held by what holds it in life. A store that does not answer keeps preparations, batches
// and validations; a catalog that somebody has locked keeps what is published or taken back; a policy that waits for another one
// keeps what is ready; plans wait for people.
import { execFileSync, spawn } from 'node:child_process';
import { appendFileSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { found } from './fleet.js';
import { groups } from './groups.js';
import { Store } from './store.js';
import { until } from './until.js';

/** Rows of each sample table. */
const ROWS = 12;

/** Who has which token. */
const PEOPLE = {
  olga: { roles: ['operator'], teams: ['team-podcasts'] },
  paul: { roles: ['approver'], teams: ['team-podcasts'] },
  vera: { roles: ['viewer'] },
  adam: { roles: ['admin'] },
};

export class Site {
  #folder = mkdtempSync(join(tmpdir(), 'skein-browser-'));
  #lock;
  tokens = {};

  get warehouse() {
    return join(this.#folder, 'legacy');
  }

  /** `sections` are added to the configuration of each node. A `founder` can give the fleet a past. */
  async open(sections = {}, founder = found) {
    const folder = this.#folder;
    const tables = this.#describe();
    this.store = new Store(this.warehouse);
    await this.store.listen();
    const lake = (name) => ({ kind: 'iceberg', catalogFile: join(folder, name, 'catalog.db'), warehouse: join(folder, name, 'tables') });
    const connections = {
      legacy: { kind: 'hive-files', warehouse: join(this.warehouse, 'warehouse'), description: join(this.warehouse, 'metastore.json') },
      cold: { kind: 'hive-files', warehouse: 's3://cold/warehouse', description: 's3://cold/cold.json', storage: this.store.options },
      lake: lake('lake'),
      vault: lake('vault'),
    };
    this.nodes = await founder(folder, { connections, ...sections });
    for (const [name, rights] of Object.entries(PEOPLE)) {
      this.tokens[name] = (await this.call('POST', '/v1/tokens', { name, ...rights })).token;
    }
    const bring = (group) => group.bring(this, tables[group.database]);
    await Promise.all(groups.filter((group) => !group.last).map(bring));
    for (const group of groups.filter((group) => group.last)) await bring(group);
  }

  async close() {
    this.#lock?.kill();
    await Promise.all((this.nodes ?? []).map((node) => node.kill()));
    this.store?.close();
    rmSync(this.#folder, { recursive: true, force: true });
  }

  /** Calls the first node's API as its administrator. */
  call(method, path, body) {
    return this.nodes[0].call(method, path, { token: this.nodes[0].token, body });
  }

  /** Applies a policy of a group's tables. */
  apply(name, owner, database, spec, labels = {}) {
    const { connection = 'legacy', target = 'lake', ...more } = spec;
    return this.call('POST', '/v1/policies', {
      apiVersion: 'skein/v1',
      kind: 'MigrationPolicy',
      metadata: { name, owner, labels },
      spec: { source: { connection, include: [`${database}.*`] }, target: { connection: target }, ...more },
    });
  }

  /** Numbers of migrations by phase, of one policy or of all. */
  async phases(policy) {
    return (await this.call('GET', `/v1/status${policy ? `?policy=${policy}` : ''}`)).phases;
  }

  /** Waits until a policy has as many migrations in a phase. */
  reach(policy, phase, count) {
    return until(`${count} migrations of ${policy} are in phase ${phase}`, async () => (await this.phases(policy))[phase] === count);
  }

  /** Migrations of a policy, by dataset. */
  async migrations(policy, phase = '') {
    return (await this.call('GET', `/v1/migrations?policy=${policy}&phase=${phase}&limit=1000`)).items;
  }

  async act(action, migrations, reason) {
    const answer = await this.call('POST', '/v1/actions', { action, migrations: migrations.map(({ id }) => id), reason });
    if (answer.refused.length > 0) throw new Error(`${action}: ${JSON.stringify(answer.refused[0])}`);
  }

  async approve(migrations, reason = '') {
    const items = migrations.map(({ id, plan }) => ({ migration: id, plan }));
    const answer = await this.call('POST', '/v1/decisions', { approve: true, items, reason });
    if (answer.refused.length > 0) throw new Error(`approve: ${JSON.stringify(answer.refused[0])}`);
  }

  /** Locks the catalog of the connection `vault`, as a program that hangs in the middle of a transaction does. */
  async lockVault() {
    const catalog = join(this.#folder, 'vault', 'catalog.db');
    const code = 'import sqlite3, sys; c = sqlite3.connect(sys.argv[1], isolation_level=None); c.execute("BEGIN EXCLUSIVE"); print("locked", flush=True); sys.stdin.read()';
    this.#lock = spawn('python3', ['-c', code, catalog], { stdio: ['pipe', 'pipe', 'inherit'] });
    await new Promise((resolve, reject) => this.#lock.stdout.once('data', resolve).once('close', () => reject(new Error('the catalog could not be locked'))));
  }

  /** Adds `shop.sales`, whose prices are in cents on one of thirty days, and waits until that holds it. Returns its migration's id. */
  async holdOddTable(team) {
    for (let day = 1; day <= 30; day += 1) {
      const folder = join(this.warehouse, 'warehouse', 'shop.db', 'sales', `dt=2025-01-${String(day).padStart(2, '0')}`);
      const price = (_, row) => (10 + ((row * row + day * 31) % 200) / 10) * (day === 24 ? 100 : 1);
      mkdirSync(folder, { recursive: true });
      writeFileSync(join(folder, 'part-0'), `${Array.from({ length: 200 }, price).join('\n')}\n`);
    }
    this.#describeText('shop.sales', [{ name: 'price', type: 'double' }]);
    await this.apply('odd', team, 'shop', { approval: { required: false }, validate: { anomalies: 'pause' } });
    await this.reach('odd', 'paused', 1);
    return (await this.migrations('odd'))[0].id;
  }

  /** Adds `depot.stock`, with a value that its column cannot hold, and waits until it asks. Returns its migration's id. */
  async pauseLossyTable(team) {
    const folder = join(this.warehouse, 'warehouse', 'depot.db', 'stock', 'dt=2025-01-01');
    mkdirSync(folder, { recursive: true });
    writeFileSync(join(folder, 'part-0'), '1\n2\n3000000000\n');
    this.#describeText('depot.stock', [{ name: 'quantity', type: 'int' }]);
    await this.apply('lossy', team, 'depot', { approval: { required: false } });
    await this.reach('lossy', 'paused', 1);
    return (await this.migrations('lossy'))[0].id;
  }

  /** Adds small tables that no policy selects yet. */
  addTables(names) {
    for (const name of names) {
      const [database, table] = name.split('.');
      const folder = join(this.warehouse, 'warehouse', `${database}.db`, table, 'dt=2025-01-01');
      mkdirSync(folder, { recursive: true });
      writeFileSync(join(folder, 'part-0'), '1\n2\n');
      this.#describeText(name, [{ name: 'id', type: 'int' }]);
    }
  }

  /** Adds a table of Hive's text, partitioned by `dt`, to the description. */
  #describeText(name, columns) {
    const file = join(this.warehouse, 'metastore.json');
    const { tables } = JSON.parse(readFileSync(file, 'utf8'));
    tables[name] = {
      columns,
      partition_columns: [{ name: 'dt', type: 'string' }],
      serde: 'org.apache.hadoop.hive.serde2.lazy.LazySimpleSerDe',
      input_format: 'org.apache.hadoop.mapred.TextInputFormat',
    };
    writeFileSync(`${file}.new`, JSON.stringify({ tables }));
    renameSync(`${file}.new`, file);
  }

  /** Changes what a table of the warehouse holds. */
  spoil(table, how) {
    const file = join(this.warehouse, table.location, 'dt=2024-01-01', 'part-00000');
    if (how === 'damaged') writeFileSync(file, readFileSync(file).subarray(0, 100));
    else appendFileSync(file, 'more');
  }

  /** Writes the sample warehouse, and names its tables as the groups want them; the tables by database. */
  #describe() {
    const count = groups.reduce((sum, group) => sum + group.tables, 0);
    mkdirSync(this.warehouse);
    execFileSync(process.env.SKEIN_TEST_NODE, ['sample', '--dir', this.warehouse, '--datasets', `${count}`, '--rows', `${ROWS}`], { stdio: 'ignore' });
    const samples = Object.values(JSON.parse(readFileSync(join(this.warehouse, 'metastore.json'), 'utf8')).tables);
    const [here, cold, tables] = [{}, {}, {}];
    for (const group of groups) {
      tables[group.database] = samples.splice(0, group.tables).map((sample, number) => {
        const name = `${group.database}.${group.name(number)}`;
        (group.cold ? cold : here)[name] = sample;
        return { name, location: sample.location };
      });
    }
    writeFileSync(join(this.warehouse, 'metastore.json'), JSON.stringify({ tables: here }));
    writeFileSync(join(this.warehouse, 'cold.json'), JSON.stringify({ tables: cold }));
    return tables;
  }
}
