import type { RemovedRows, Totals } from '@skein/backstage-plugin-common';
import { number } from '../parts/format';

export function rowsOf({ lake }: Totals): string {
  return !lake || (lake.unknown > 0 && lake.unknown === lake.tables) ? 'unknown' : number(lake.rows);
}

/** One entry for a rule that several generations of a policy have. */
export function removedByRule(removed: RemovedRows[]): RemovedRows[] {
  const sums = new Map<string, RemovedRows>();
  for (const one of removed) {
    const key = JSON.stringify([one.policy, one.name ?? one.rule, one.what]);
    const { tables = 0, rows = 0 } = sums.get(key) ?? {};
    sums.set(key, { ...one, tables: tables + one.tables, rows: rows + one.rows });
  }
  return [...sums.values()];
}
