import type { RemovedRows, Totals } from '@skein/backstage-plugin-common';
import { removedByRule, rowsOf } from './totals';

it('invents no number of rows', () => {
  expect(rowsOf({ lake: null } as Totals)).toBe('unknown');
});

it('adds up the generations of a rule that has no name', () => {
  const removed = ['filter', 'clean[0]', 'filter'].map(
    (rule, generation) => ({ policy: 'p', generation, rule, tables: 1, rows: 5 }) as RemovedRows,
  );
  expect(removedByRule(removed)).toMatchObject([
    { rule: 'filter', tables: 2, rows: 10 },
    { rule: 'clean[0]', rows: 5 },
  ]);
});
