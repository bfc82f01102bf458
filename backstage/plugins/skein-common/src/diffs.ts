import type { PlanDiff } from './generated';

type WithDiff = { diff?: PlanDiff | null; sinceApproval?: PlanDiff | null };

/** Groups the tables that change in the same way, the largest group first. */
export function groupByDiff<T extends WithDiff>(tables: T[]): T[][] {
  const groups = new Map<string, T[]>();
  for (const table of tables) {
    const key = JSON.stringify([table.diff, table.sinceApproval]);
    const group = groups.get(key) ?? [];
    group.push(table);
    groups.set(key, group);
  }
  return [...groups.values()].sort((left, right) => right.length - left.length);
}
