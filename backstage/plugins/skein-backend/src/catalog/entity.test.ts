import { FieldFormatEntityPolicy, parseEntityRef } from '@backstage/catalog-model';
import type { MigrationRow } from '@skein/backstage-plugin-common';
import { toEntity } from './entity';

const site = { owner: 'group:default/{team}', pageUrl: 'https://portal.example/migrations' };
const row = {
  id: 'd70147df-bbb4-552b-9977-f4e091f4f866',
  dataset: 'db.t',
  target: 'db.t',
  policy: 'p',
  team: 'red',
  sourceConnection: 'legacy',
  targetConnection: 'lake',
  phase: 'rolled_back',
  problem: 'FILE_DAMAGED',
} as MigrationRow;

it.each(['db.__t__', '数据.表', `db.${'x'.repeat(200)}`, 'db.[a](b) <i>'])(
  'makes a valid entity for the table %s',
  async dataset => {
    const entity = toEntity({ ...row, dataset, team: 'a@b:/' }, { wave: '1', note: 'two words' }, site, new Map());
    await expect(new FieldFormatEntityPolicy().enforce(entity)).resolves.toBeDefined();
    expect(parseEntityRef(entity.spec.owner).kind).toBe('group');
    expect(entity.metadata).toMatchObject({
      title: dataset,
      labels: { wave: '1', 'skein/error-code': 'FILE_DAMAGED' },
    });
    expect(entity.spec.policyLabels).toContain('note=two words');
  },
);

it('does not change an entity for progress', () => {
  expect(toEntity({ ...row, batchesDone: 7, rowsIn: 9 }, {}, site, new Map())).toEqual(
    toEntity(row, {}, site, new Map()),
  );
});
