import { useRouteRef } from '@backstage/core-plugin-api';
import { entityRouteRef } from '@backstage/plugin-catalog-react';
import { Container, Header } from '@backstage/ui';
import { entityName, type MigrationDetail } from '@skein/backstage-plugin-common';
import { useParams } from 'react-router-dom';
import { useRead } from '../api/hooks';
import { Stack } from '../parts/layout';
import { Await } from '../parts/problems';
import { rootRouteRef } from '../routes';
import { MigrationView } from './MigrationView';

export function MigrationPage(): JSX.Element {
  const { id = '' } = useParams();
  const root = useRouteRef(rootRouteRef)();
  const entityPath = useRouteRef(entityRouteRef);
  const detail = useRead<MigrationDetail>(`/migrations/${encodeURIComponent(id)}`, { live: true });
  const row = detail.value?.row;
  const links = [{ label: 'All migrations', href: root }];
  if (row)
    links.push({
      label: 'Show in catalog',
      href: entityPath({ namespace: 'default', kind: 'migration', name: entityName(row) }),
    });
  return (
    <>
      <Header title={row?.dataset ?? 'Migration'} tags={links} />
      <Container>
        <Stack>
          <Await loaded={detail}>{value => <MigrationView detail={value} />}</Await>
        </Stack>
      </Container>
    </>
  );
}
