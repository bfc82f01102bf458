import { useRouteRef } from '@backstage/core-plugin-api';
import { Container, Header } from '@backstage/ui';
import type { ConnectionRow, WhoAmI } from '@skein/backstage-plugin-common';
import { useRead } from '../api/hooks';
import { Stack } from '../parts/layout';
import { Await } from '../parts/problems';
import { rootRouteRef } from '../routes';
import { PolicyForm } from './PolicyForm';

export function NewPolicyPage(): JSX.Element {
  const root = useRouteRef(rootRouteRef)();
  const listed = useRead<ConnectionRow[]>('/connections');
  const me = useRead<WhoAmI>('/whoami');
  return (
    <>
      <Header title="Migrate tables" tags={[{ label: 'All migrations', href: root }]} />
      <Container>
        <Stack>
          <Await loaded={listed}>
            {connections => (
              <Await loaded={me}>
                {({ grants }) => <PolicyForm connections={connections} grants={grants ?? []} />}
              </Await>
            )}
          </Await>
        </Stack>
      </Container>
    </>
  );
}
