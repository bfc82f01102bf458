import { useRouteRef } from '@backstage/core-plugin-api';
import { useEntity } from '@backstage/plugin-catalog-react';
import { Alert, Link, Text } from '@backstage/ui';
import {
  DATASET_ANNOTATION,
  datasetKeys,
  type MigrationRow,
  type Page,
  withQuery,
} from '@skein/backstage-plugin-common';
import { useRead } from '../api/hooks';
import { rowsNow } from '../parts/format';
import { Facts, Section } from '../parts/layout';
import { PhaseLabel, Progress } from '../parts/phases';
import { Await } from '../parts/problems';
import { rootRouteRef } from '../routes';

/** The migrations that read or write the entity's table. */
export function DatasetCard(): JSX.Element {
  const root = useRouteRef(rootRouteRef)();
  const key = useEntity().entity.metadata.annotations?.[DATASET_ANNOTATION] ?? '';
  const [, connection, text] = /^([\w-]+):(.+\..+)$/.exec(key) ?? [];
  const loaded = useRead<Page<MigrationRow>>(
    connection && withQuery('/migrations', { connection, text, limit: 1000 }),
    { live: true },
  );
  if (!connection)
    return (
      <Alert icon status="warning" title={`${DATASET_ANNOTATION} is "${key}"; write CONNECTION:DATABASE.TABLE.`} />
    );
  return (
    <Section title="Migration">
      <Await loaded={loaded}>
        {({ items }) => {
          const rows = items.filter(row => datasetKeys(row).includes(key));
          if (rows.length === 0) return <Text color="secondary">This table has no migration that you may see.</Text>;
          return rows.map(row => {
            const [source, target] = datasetKeys(row);
            return (
              <Facts
                key={row.id}
                facts={{
                  [source === key ? 'Goes to' : 'Comes from']: (
                    <Link href={`${root}/${row.id}`}>{source === key ? target : source}</Link>
                  ),
                  Phase: <PhaseLabel phase={row.phase} stage={row.stage} condition={row.condition} />,
                  Rows: rowsNow(row),
                  Error: row.problem,
                  Lag: row.follow?.summary ?? row.oldRules,
                  Progress: <Progress row={row} />,
                }}
              />
            );
          });
        }}
      </Await>
    </Section>
  );
}
