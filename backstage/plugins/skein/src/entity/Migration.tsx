import { useRouteRef } from '@backstage/core-plugin-api';
import { useEntity } from '@backstage/plugin-catalog-react';
import { Link } from '@backstage/ui';
import { MIGRATION_ANNOTATION, type MigrationDetail } from '@skein/backstage-plugin-common';
import { type Loaded, useRead } from '../api/hooks';
import { MigrationView } from '../migration/MigrationView';
import { Status } from '../migration/Status';
import { Section, Stack } from '../parts/layout';
import { Await } from '../parts/problems';
import { rootRouteRef } from '../routes';

function useDetail(): Loaded<MigrationDetail> {
  const id = useEntity().entity.metadata.annotations?.[MIGRATION_ANNOTATION] ?? '';
  return useRead(`/migrations/${encodeURIComponent(id)}`, { live: true });
}

export function MigrationContent(): JSX.Element {
  return (
    <Stack>
      <Await loaded={useDetail()}>{detail => <MigrationView detail={detail} />}</Await>
    </Stack>
  );
}

export function MigrationCard(): JSX.Element {
  const root = useRouteRef(rootRouteRef)();
  return (
    <Section title="Status">
      <Await loaded={useDetail()}>
        {detail => (
          <>
            <Status detail={detail} />
            <Link href={`${root}/${detail.row.id}`}>Plan and evidence</Link>
          </>
        )}
      </Await>
    </Section>
  );
}
