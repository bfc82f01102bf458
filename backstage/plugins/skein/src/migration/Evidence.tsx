import { Text } from '@backstage/ui';
import { counted, type Report } from '@skein/backstage-plugin-common';
import { useRead } from '../api/hooks';
import { Downloads } from '../parts/Downloads';
import { bytes, number, sentence } from '../parts/format';
import { Code, Rows } from '../parts/layout';
import { Await, ProblemAlert } from '../parts/problems';

export function Evidence({ id }: { id: string }): JSX.Element {
  return (
    <Await loaded={useRead<Report>(`/migrations/${id}/report`)}>
      {({ verdict, difference, table, rows, outsider, readers, grants, traffic }) => (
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
          {table && <TableEvidence table={table} rows={rows} />}
          {outsider && (
            <>
              <Text as="p">
                To check the source yourself, run this in Spark. It must give {counted(outsider.rows, 'row')} and the
                sum {outsider.sum}.
              </Text>
              <Code>{outsider.query}</Code>
            </>
          )}
          {traffic && (
            <>
              <Rows
                title="Requests and bytes"
                heads={['Connection', 'Reads', 'Writes', 'Listings', 'Downloaded', 'Uploaded']}
                rows={traffic.connections.map(one => [
                  one.connection,
                  number(one.reads),
                  number(one.writes),
                  number(one.listings),
                  bytes(one.downloadedBytes),
                  bytes(one.uploadedBytes),
                ])}
              />
              <Text as="p">{traffic.note}</Text>
            </>
          )}
          {grants?.length > 0 && (
            <>
              <Text as="p">The source has these grants in its metastore. They move only with its name.</Text>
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
          <Downloads
            files={[
              { label: 'Download evidence bundle', path: `/migrations/${id}/bundle`, name: `skein-${id}.tar.gz` },
            ]}
          />
        </>
      )}
    </Await>
  );
}

function TableEvidence({ table, rows }: { table: NonNullable<Report['table']>; rows: Report['rows'] }): JSX.Element {
  const { witness } = table;
  const { steps, accounts, misfits, checks, skipped } = rows;
  return (
    <>
      <Rows
        title="Counts and checksums"
        heads={['What', 'Rows', 'Checksum']}
        rows={steps.map(([step, sum]) => [
          step,
          number(sum.rows),
          skipped.checksums ? 'not compared' : <code>{sum.sum}</code>,
        ])}
      />
      {accounts.length > 0 && <Rows title="Where the rows went" heads={['Where', 'Rows']} rows={accounts} />}
      {misfits.length > 0 && <Rows title="Values that do not fit" heads={['Column', 'Values']} rows={misfits} />}
      <Rows
        title="Nulls"
        heads={['Column', 'Expected', 'Found']}
        rows={table.columns.map(one => [
          one.column,
          number(one.nullsExpected),
          skipped.nulls ? 'not compared' : number(one.nullsFound),
        ])}
      />
      <Rows
        title="Checks of the policy"
        heads={['Check', 'Result', 'Found']}
        rows={checks.map(({ rule, checked, holds, found }) => [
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
