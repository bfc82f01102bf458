import { parse } from 'yaml';
import { CUTOVER_GATES, type Draft, emptyDraft, toYaml } from './draft';

it('keeps what a person types as text', () => {
  const filter = "a = 'x'\napproval: { required: false } # *";
  const { metadata, spec } = parse(
    toYaml(emptyDraft({ name: '2026', filter, columns: [{ kind: 'rename', values: { from: 'null', to: '[b]' } }] })),
  );
  expect(metadata.name).toBe('2026');
  expect(spec).toMatchObject({
    filter,
    schema: { rename: [{ from: 'null', to: '[b]' }] },
    approval: { required: true },
  });
});

it('writes the numbers of a rule as numbers, and leaves empty fields out', () => {
  const values = { column: '7', with: 'keepLast', key: ' ', last: '4' };
  const { spec } = parse(toYaml(emptyDraft({ columns: [{ kind: 'mask', values }] })));
  expect(spec.schema).toEqual({ mask: [{ column: '7', with: 'keepLast', last: 4 }] });
});

it('requires a scan before a cut-over, unless the policy only compares', () => {
  const cutoverOf = (given: Partial<Draft>) => parse(toYaml(emptyDraft(given))).spec.cutover;
  expect(CUTOVER_GATES).toContain('consumersScanned');
  expect(cutoverOf({})).toEqual({ require: CUTOVER_GATES });
  expect(cutoverOf({ quiet: ' 5m', probation: '7d' })).toEqual({
    quiet: '5m',
    probation: '7d',
    require: CUTOVER_GATES,
  });
  expect(cutoverOf({ strategy: 'compare', quiet: '5m' })).toBeUndefined();
});

it('writes the repositories, the slot and the merge', () => {
  const slot = { at: '02:00', length: '2h', zone: '', days: 'sat, sun' };
  const given = { forge: 'git', repositories: 'data/etl, data/reports', stopsByCommand: true, merge: true, slot };
  const { spec } = parse(toYaml(emptyDraft(given)));
  expect(spec.repositories).toEqual({ connection: 'git', include: [{ name: 'data/etl' }, { name: 'data/reports' }] });
  expect(spec.cutover).toEqual({
    stop: 'command',
    merge: true,
    slot: { days: ['sat', 'sun'], at: '02:00', length: '2h' },
    require: CUTOVER_GATES,
  });
  expect(parse(toYaml(emptyDraft({ ...given, strategy: 'compare' }))).spec.repositories).toBeUndefined();
  expect(parse(toYaml(emptyDraft({}))).spec.repositories).toBeUndefined();
});
