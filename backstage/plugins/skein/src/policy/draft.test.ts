import { parse } from 'yaml';
import { emptyDraft, toYaml } from './draft';

it('keeps what a person types as text', () => {
  const filter = "a = 'x'\napproval: { required: false } # *";
  const { metadata, spec } = parse(
    toYaml(emptyDraft({ name: '2026', filter, columns: [{ kind: 'rename', column: 'null', argument: '[b]' }] })),
  );
  expect(metadata.name).toBe('2026');
  expect(spec).toMatchObject({
    filter,
    schema: { rename: [{ from: 'null', to: '[b]' }] },
    approval: { required: true },
  });
});
