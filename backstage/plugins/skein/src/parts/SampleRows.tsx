import { Text } from '@backstage/ui';
import { counted, type RowsPreview, type TrialRow } from '@skein/backstage-plugin-common';
import type { ReactNode } from 'react';
import { useRead } from '../api/hooks';
import { number } from './format';
import { Rows } from './layout';
import { Await } from './problems';

function shown(value: string | null | undefined): ReactNode {
  return value === null ? <em>null</em> : value;
}

function cell(row: TrialRow, before: number, after: number): ReactNode {
  if (after < 0) return <del>{shown(row.before[before])}</del>;
  const now = row.after[after];
  if (!now?.changed) return shown(row.before[before]);
  return (
    <>
      {before >= 0 && (
        <>
          <del>{shown(row.before[before])}</del> →{' '}
        </>
      )}
      <ins>
        <strong>{shown(now.value)}</strong>
      </ins>
    </>
  );
}

export function SampleRows({ path, body }: { path: string; body?: object }): JSX.Element {
  return <Await loaded={useRead<RowsPreview>(path, { body })}>{preview => <RowsTable preview={preview} />}</Await>;
}

/** Rows before and after the rules. Each row is a column of the table, since tables are wide and samples are short. */
export function RowsTable({ preview }: { preview: RowsPreview }): JSX.Element {
  const { dataset, sourceColumns, targetColumns, rows, read, broken } = preview;
  const kept = targetColumns.map(({ name, origin }, after) => {
    const source = ('column' in origin && origin.column) || ('replaces' in origin && origin.replaces);
    return {
      label: source ? name : `${name} (new)`,
      before: sourceColumns.findIndex(column => column.name === source),
      after,
    };
  });
  const dropped = sourceColumns
    .map(({ name }, before) => ({ label: `${name} (dropped)`, before, after: -1 }))
    .filter(({ before }) => kept.every(column => column.before !== before));
  return (
    <>
      <Rows
        title={`Sample rows of ${dataset}`}
        heads={['Column', ...rows.map(({ fate }, index) => `Sample ${index + 1}, ${fate}`)]}
        rows={[...kept, ...dropped].map(({ label, before, after }) => [
          label,
          ...rows.map(row => cell(row, before, after)),
        ])}
      />
      <Text as="p" color="secondary">
        {broken > 0 ? `A rule fails on ${number(broken)} of` : 'No rule fails on'} {counted(read, 'sampled row')}. The
        sample keeps duplicates.
      </Text>
      {rows.map(
        ({ file, row, reason }, index) =>
          reason && (
            <Text as="p" key={index}>
              Sample {index + 1}, row {row} of {file}: {reason}
            </Text>
          ),
      )}
    </>
  );
}
