// One node, a warehouse of two small text tables, and a repository whose job uses neither.
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';

import { found } from './fleet.js';

const TEXT = { serde: 'org.apache.hadoop.hive.serde2.lazy.LazySimpleSerDe', input_format: 'org.apache.hadoop.mapred.TextInputFormat' };
const READ_LAKE = `
import json, sqlite3, sys
from pyiceberg.table import StaticTable
tables = sqlite3.connect(sys.argv[1]).execute("select table_namespace || '.' || table_name, metadata_location from iceberg_tables")
rows = {name: StaticTable.from_metadata(location).scan().to_arrow().to_pylist() for name, location in tables}
print(json.dumps({name: sorted(list(row.values()) for row in found) for name, found in rows.items()}, default=str))
`;

const columns = (types) => Object.entries(types).map(([name, type]) => ({ name, type }));
const lines = (rows) => rows.map((row) => `${row.join('\x01')}\n`).join('');

export class Shop {
  #folder;

  async open() {
    this.#folder = mkdtempSync(join(tmpdir(), 'skein-browser-shop-'));
    const tables = {
      'shop.customers': { ...TEXT, columns: columns({ id: 'int', name: 'string', born: 'string' }) },
      'shop.orders': { ...TEXT, columns: columns({ id: 'int', cents: 'bigint' }), partition_columns: columns({ dt: 'string' }) },
    };
    this.#write('metastore.json', JSON.stringify({ tables }));
    this.#write('warehouse/shop.db/customers/part-0', lines([[1, 'Ada', 'Jan 1 2000'], [2, 'Bo', 'Mar 17 1985'], [3, 'Cy', 'Dec 31 1999']]));
    this.writeOrders('2025-01-01', [[1, 100], [2, 200]]);
    this.writeOrders('2025-01-02', [[3, 300]]);
    this.#write('jobs/report.sql', 'SELECT count(*) FROM web.visits;\n');
    const connections = {
      legacy: { kind: 'hive-files', warehouse: this.#path('warehouse'), description: this.#path('metastore.json') },
      lake: { kind: 'iceberg', catalogFile: this.#path('lake/catalog.db'), warehouse: this.#path('lake/tables') },
    };
    this.nodes = await found(this.#folder, { connections }, ['a']);
    const { token } = await this.call('POST', '/v1/tokens', { name: 'erin', roles: ['operator', 'approver'], teams: ['team-shop'] });
    this.tokens = { erin: token };
  }

  async close() {
    await this.nodes?.[0].kill();
    if (this.#folder) rmSync(this.#folder, { recursive: true, force: true });
  }

  call(method, path, body) {
    return this.nodes[0].call(method, path, { token: this.nodes[0].token, body });
  }

  /** Adds tables of one row. */
  addTables(names) {
    const { tables } = JSON.parse(readFileSync(this.#path('metastore.json'), 'utf8'));
    for (const name of names) {
      tables[name] = { ...TEXT, columns: columns({ id: 'int' }) };
      this.#write(`warehouse/${name.replace('.', '.db/')}/part-0`, lines([[1]]));
    }
    this.#write('metastore.json', JSON.stringify({ tables }));
  }

  writeOrders(day, rows) {
    this.#write(`warehouse/shop.db/orders/dt=${day}/part-0`, lines(rows));
  }

  /** Runs a `skein` command line as erin, where the team's code is checked out. */
  runInRepository(command) {
    const [node] = this.nodes;
    const env = {
      ...process.env,
      PATH: `${dirname(process.env.SKEIN_TEST_NODE)}:${process.env.PATH}`,
      HOME: this.#folder,
      SKEIN_SERVER: node.address,
      SKEIN_TOKEN: this.tokens.erin,
      SKEIN_CA_FILE: join(node.folder, 'data', 'ca.pem'),
    };
    execFileSync('sh', ['-c', command], { cwd: this.#path('jobs'), env, stdio: 'pipe' });
  }

  /** The sorted rows of every table in the lake, as pyiceberg reads them. */
  readLake() {
    return JSON.parse(execFileSync(process.env.SKEIN_TEST_PYTHON, ['-c', READ_LAKE, this.#path('lake/catalog.db')]));
  }

  #path(name) {
    return join(this.#folder, name);
  }

  /** The file appears whole, because the node may be polling its folder. */
  #write(name, text) {
    writeFileSync(this.#path('unfinished'), text);
    mkdirSync(dirname(this.#path(name)), { recursive: true });
    renameSync(this.#path('unfinished'), this.#path(name));
  }
}
