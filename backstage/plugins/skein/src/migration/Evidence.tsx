import { Text } from '@backstage/ui';
import { counted, type Report, type RowSum } from '@skein/backstage-plugin-common';
import type { ReactNode } from 'react';
import { useRead } from '../api/hooks';
import { number, sentence } from '../parts/format';
import { Code, Rows } from '../parts/layout';
import { Await, ProblemAlert } from '../parts/problems';

export function Evidence({ id }: { id: string }): JSX.Element {
  return (
    <Await loaded={useRead<Report>(`/migrations/${id}/report`)}>
      {({ verdict, difference, table, outsider, readers, grants }) => (
        <>
          <Text as="p">
            <strong>Verdict:</strong> {sentence(verdict)}
          </Text>
          {difference && (
            <Rows
              title="The first difference"
              heads={['Compared', 'Column', 'Expected', 'Found']}
              rows={[[difference.compared, difference.column, difference.expected, difference.found]]}
            />
          )}
          {table && <TableEvidence table={table} />}
          {outsider && (
            <>
              <Text as="p">
                To check the source yourself, run this in Spark. It must give {counted(outsider.rows, 'row')} and the
                sum {outsider.sum}.
              </Text>
              <Code>{outsider.query}</Code>
            </>
          )}
          {grants?.length > 0 && (
            <>
              <Text as="p">The source has these grants in its metastore. Skein gives none on the new table.</Text>
              <Code>{grants.join('\n')}</Code>
            </>
          )}
          {readers.length > 0 && (
            <Rows
              title="Reading the new table"
              heads={['Reader', 'Command']}
              rows={readers.map(({ reader, command }) => [reader, <Code>{command}</Code>])}
            />
          )}
        </>
      )}
    </Await>
  );
}

function TableEvidence({ table }: { table: NonNullable<Report['table']> }): JSX.Element {
  const line = (what: string, { rows, sum }: RowSum): ReactNode[] => [what, number(rows), <code>{sum}</code>];
  const { witness } = table;
  return (
    <>
      <Rows
        title="Counts and checksums"
        heads={['What', 'Rows', 'Checksum']}
        rows={[
          line('Read from the source', table.source),
          ...(table.sources ?? []).map(({ dataset, read }) => line(`of which from ${dataset}`, read)),
          ...table.removed.map(({ rule, rows }) => line(`Removed by ${rule}`, rows)),
          line('Expected in the target', table.expected),
          line('Found in the target', table.found),
        ]}
      />
      <Rows
        title="Nulls"
        heads={['Column', 'Expected', 'Found']}
        rows={table.columns.map(one => [one.column, number(one.nullsExpected), number(one.nullsFound)])}
      />
      <Rows
        title="Checks of the policy"
        heads={['Check', 'Result', 'Found']}
        rows={table.checks.map(({ rule, checked, holds, found }) => [
          `${rule}: ${checked}`,
          holds ? 'holds' : <strong>fails</strong>,
          found,
        ])}
      />
      {witness?.unanswered && <ProblemAlert title="The legacy engine did not answer" problem={witness.unanswered} />}
      {witness && (
        <>
          <Text as="p">What the legacy engine ({witness.engine}) was asked:</Text>
          <Code>{witness.query}</Code>
        </>
      )}
    </>
  );
}
