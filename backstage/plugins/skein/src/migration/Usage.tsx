import { Text } from '@backstage/ui';
import { counted, type TableUsage } from '@skein/backstage-plugin-common';
import { useRead } from '../api/hooks';
import { date, number } from '../parts/format';
import { Detail, Prose, Rows } from '../parts/layout';
import { Await } from '../parts/problems';

/** Who has read the old table, according to the imported query history. */
export function Usage({ id }: { id: string }): JSX.Element {
  const loaded = useRead<TableUsage>(`/migrations/${id}/usage`, { live: true });
  return (
    <Await loaded={loaded}>
      {({ summary, caveats, readers, more }) => (
        <>
          {[summary, ...caveats].map(text => (
            <Text as="p" key={text}>
              <Prose>{text}</Prose>
            </Text>
          ))}
          {readers.length > 0 && (
            <Rows
              title="Readers of the old table"
              heads={['Reader', 'Table', 'Reads', 'Last read', 'Import']}
              rows={readers.map(one => [
                one.reader,
                one.table,
                number(one.count),
                <>
                  {date(one.lastReadMillis)}
                  <Detail>{one.isAfterCutover ? 'after the cut-over' : one.isRecent && 'recent'}</Detail>
                </>,
                one.import,
              ])}
            />
          )}
          {more > 0 && <Text color="secondary">Not shown: {counted(more, 'earlier reader')}.</Text>}
        </>
      )}
    </Await>
  );
}
