import { Cell, CellText, type ColumnConfig, Text } from '@backstage/ui';
import type { MigrationRow } from '@skein/backstage-plugin-common';
import { bytes, duration, rowsNow, time } from '../parts/format';
import { PhaseLabel, Progress } from '../parts/phases';

/** Each id except `rows` is one of Skein's keys for sorting. */
export function columns(root: string): ColumnConfig<MigrationRow>[] {
  const all: ColumnConfig<MigrationRow>[] = [
    {
      id: 'dataset',
      label: 'Table',
      isRowHeader: true,
      width: '3fr',
      minWidth: 200,
      cell: row => (
        <CellText
          title={row.dataset}
          description={(row.follow?.handover?.name ?? row.target) === row.dataset ? undefined : `to ${row.target}`}
          href={`${root}/${row.id}`}
        />
      ),
    },
    {
      id: 'phase',
      label: 'Phase',
      width: '2fr',
      minWidth: 175,
      cell: row => (
        <Cell>
          <PhaseLabel phase={row.phase} stage={row.stage} condition={row.condition} />
          {(row.problem || row.follow || row.oldRules) && (
            <Text as="div" variant="body-small" color="secondary">
              {row.problem ?? row.follow?.summary ?? row.oldRules}
            </Text>
          )}
        </Cell>
      ),
    },
    {
      id: 'progress',
      label: 'Progress',
      width: '2fr',
      minWidth: 130,
      cell: row => (
        <Cell>
          <Progress row={row} />
        </Cell>
      ),
    },
    { id: 'policy', label: 'Policy', width: '2fr', minWidth: 120, cell: row => <CellText title={row.policy} /> },
    { id: 'team', label: 'Team', width: '2fr', minWidth: 140, cell: row => <CellText title={row.team} /> },
    {
      id: 'rows',
      label: 'Rows',
      width: 130,
      cell: row => (
        <Cell>
          <Text title={row.rowsNote ?? undefined}>{rowsNow(row) ?? '–'}</Text>
        </Cell>
      ),
    },
    { id: 'size', label: 'Size', width: 100, cell: row => <CellText title={row.plan ? bytes(row.bytes) : '–'} /> },
    {
      id: 'changed',
      label: 'Changed',
      width: 120,
      cell: row => (
        <Cell>
          <Text title={time(row.changedAt)}>{duration(Date.now() - row.changedAt)} ago</Text>
        </Cell>
      ),
    },
  ];
  return all.map(column => ({ ...column, isSortable: column.id !== 'rows' }));
}
