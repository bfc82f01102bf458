import { useRouteRef } from '@backstage/core-plugin-api';
import { Button, ButtonLink, Card, CardBody, Container, Header, Table, Text } from '@backstage/ui';
import {
  type PortalAction,
  counted,
  type Facets,
  type MigrationRow,
  type Page,
  type ProgrammeOverview,
  withQuery,
} from '@skein/backstage-plugin-common';
import { useMemo, useState } from 'react';
import { useRead } from '../api/hooks';
import { useRights } from '../api/rights';
import { PolicyStep } from '../next/PolicyStep';
import { ActionDialog, type ActionRequest, ACTIONS } from '../parts/ActionDialog';
import { number } from '../parts/format';
import { Stack } from '../parts/layout';
import { PhaseBar } from '../parts/phases';
import { Await } from '../parts/problems';
import styles from '../parts/styles.module.css';
import { Bottleneck } from '../programme/Bottleneck';
import { FleetTrouble } from '../programme/FleetTrouble';
import { Programme } from '../programme/Programme';
import { ProgrammeTabs } from '../programme/ProgrammeTabs';
import { rootRouteRef } from '../routes';
import { splitValues, useFilter } from './address';
import { columns } from './columns';
import { Filters } from './Filters';

const PAGE_SIZE = 20;

/** What holds only as long as the filter is the same. */
type View = { address: string; cursors: string[]; selected: string[] | 'matching' };

export function MigrationsPage(): JSX.Element {
  const root = useRouteRef(rootRouteRef)();
  const rights = useRights();
  const [filter, setFilter] = useFilter();
  const fresh: View = { address: withQuery('', filter), cursors: [], selected: [] };
  const [last, setView] = useState(fresh);
  const view = last.address === fresh.address ? last : fresh;
  const { cursors, selected } = view;
  const [request, setRequest] = useState<ActionRequest>();

  const page = useRead<Page<MigrationRow>>(
    withQuery('/migrations', { ...filter, limit: PAGE_SIZE, cursor: cursors.at(-1) }),
    { live: true, keep: true },
  );
  const facets = useRead<Facets>(withQuery('/migrations/facets', filter), { live: true, keep: true }).value;
  const columnConfig = useMemo(() => columns(root), [root]);
  const actions = (Object.keys(ACTIONS) as PortalAction[]).filter(action => rights.may(action));
  // A search or an order keeps it, so that the field does not move under the cursor.
  const showsProgramme = Object.keys(filter).every(key => key === 'text' || key === 'sort');
  const programme = useRead<ProgrammeOverview>(showsProgramme && page.value ? '/programme' : undefined, { live: true });
  const policies = splitValues(filter.policy);
  const sort = filter.sort ?? 'dataset';

  return (
    <>
      <Header
        title="From Hive to Iceberg"
        tags={[
          { label: 'Inbox', href: `${root}/inbox` },
          {
            label: 'Reports',
            href: withQuery(`${root}/reports`, { policy: policies.length === 1 ? policies[0] : undefined }),
          },
        ]}
        customActions={
          rights.mayApply && (
            <ButtonLink variant={policies.length === 1 ? 'secondary' : 'primary'} href={`${root}/new`}>
              Migrate tables
            </ButtonLink>
          )
        }
      />
      <Container>
        <Stack>
          {page.value && <FleetTrouble />}
          {showsProgramme && page.value && <Programme root={root} loaded={programme} />}
          {policies.length === 1 && <PolicyStep policy={policies[0]} />}
          {Boolean(programme.value?.grid.length) && <Bottleneck />}
          <ProgrammeTabs root={root} programme={programme.value}>
            {page.problem?.status !== 403 && <Filters filter={filter} facets={facets} onChange={setFilter} />}
            <Await loaded={page}>
              {({ items, total, next }) => (
                <Card>
                  <CardBody>
                    <Stack>
                      {facets && facets.total > 0 && (
                        <PhaseBar facets={facets} hrefOf={phase => withQuery(root, { ...filter, phase })} />
                      )}
                      {(selected === 'matching' || selected.length > 0) && (
                        <div className={styles.wrap} role="group" aria-label="Selected migrations">
                          <Text weight="bold">
                            {counted(selected === 'matching' ? total : selected.length, 'migration')} selected
                          </Text>
                          {selected !== 'matching' && selected.length < total && (
                            <Button variant="tertiary" onPress={() => setView({ ...view, selected: 'matching' })}>
                              Select all {number(total)} that match
                            </Button>
                          )}
                          {actions.map(action => (
                            <Button
                              key={action}
                              variant="secondary"
                              onPress={() =>
                                setRequest({
                                  action,
                                  scope: selected === 'matching' ? { filter } : { migrations: selected },
                                })
                              }
                            >
                              {ACTIONS[action].verb}
                            </Button>
                          ))}
                        </div>
                      )}
                      <Table
                        key={actions.length}
                        columnConfig={columnConfig}
                        data={items}
                        rowConfig={{ getHref: ({ id }) => `${root}/${id}` }}
                        emptyState={
                          <Text>{fresh.address ? 'No migration matches.' : 'Your teams have no migrations yet.'}</Text>
                        }
                        sort={{
                          descriptor: {
                            column: sort.replace('-', ''),
                            direction: sort.startsWith('-') ? 'descending' : 'ascending',
                          },
                          onSortChange: ({ column, direction }) =>
                            setFilter({ sort: `${direction === 'descending' ? '-' : ''}${column}` }),
                        }}
                        selection={{
                          mode: actions.length > 0 ? 'multiple' : 'none',
                          selected: selected === 'matching' ? 'all' : selected,
                          onSelectionChange: keys =>
                            setView({
                              ...view,
                              selected: keys === 'all' ? items.map(({ id }) => id) : [...keys].map(String),
                            }),
                        }}
                        pagination={{
                          type: 'page',
                          pageSize: PAGE_SIZE,
                          showPageSizeOptions: false,
                          offset: cursors.length * PAGE_SIZE,
                          totalCount: total,
                          hasNextPage: Boolean(next),
                          hasPreviousPage: cursors.length > 0,
                          onNextPage: () =>
                            next && !cursors.includes(next) && setView({ ...view, cursors: [...cursors, next] }),
                          onPreviousPage: () => setView({ ...view, cursors: cursors.slice(0, -1) }),
                        }}
                      />
                    </Stack>
                  </CardBody>
                </Card>
              )}
            </Await>
          </ProgrammeTabs>
        </Stack>
      </Container>
      {request && (
        <ActionDialog
          {...request}
          onClose={acted => {
            setRequest(undefined);
            if (acted) setView({ ...view, selected: [] });
          }}
        />
      )}
    </>
  );
}
