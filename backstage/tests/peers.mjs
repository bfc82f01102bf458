// Fails if an installed version is outside of the range that a plugin declares for that peer dependency.
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import semver from 'semver';

const manifest = folder => JSON.parse(readFileSync(`${folder}/package.json`, 'utf8'));

for (const plugin of readdirSync('plugins')) {
  for (const [name, range] of Object.entries(manifest(`plugins/${plugin}`).peerDependencies ?? {})) {
    const { version } = manifest(`node_modules/${name}`);
    assert.ok(semver.satisfies(version, range), `${plugin} needs ${name} ${range}, and ${version} is installed`);
  }
}
