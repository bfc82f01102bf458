import { Text } from '@backstage/ui';
import type { ConsumerState, MigrationRow, ProofLevel, ScannedRepository } from '@skein/backstage-plugin-common';
import { Fragment } from 'react';
import { useRead } from '../api/hooks';
import { number, time } from '../parts/format';
import { Code, Rows } from '../parts/layout';
import { WebLink } from '../parts/links';
import { Await } from '../parts/problems';
import { RepositoryRows, useRepositories } from '../policy/Repositories';

const STATES: Record<ConsumerState, string> = {
  moved: 'Moved',
  fine: 'Fine',
  needsEdit: 'Needs an edit',
  needsPerson: 'Needs a person',
};
const LEVELS: Record<ProofLevel, string> = {
  differs: 'Differs',
  parses: 'Parses',
  binds: 'Binds',
  sameResult: 'Same result',
};

export function Consumers({ row }: { row: MigrationRow }): JSX.Element {
  const followed = useRepositories(row.policy).value;
  const unread = followed?.filter(({ isCurrent }) => !isCurrent) ?? [];
  return (
    <Await loaded={useRead<ScannedRepository[]>(`/migrations/${row.id}/consumers`, { live: true })}>
      {repositories => (
        <>
          {followed && followed.length > 0 && (
            <Text as="p">
              Skein scans the policy's repositories after each commit.
              {repositories.length === 0 && ' So far, it has found no code that uses this table.'}
            </Text>
          )}
          {!row.follow?.handover && <RepositoryRows title="Repositories that are not scanned" followed={unread} />}
          {followed?.length === 0 && repositories.length === 0 && (
            <>
              <Text as="p">
                No scan has reported code that uses this table. Scan a repository where it is checked out:
              </Text>
              <Code>{`skein consumers scan . --policy ${row.policy} --report NAME`}</Code>
            </>
          )}
          {repositories.map(({ repository, atMillis, scan: { consumers, pullRequest, unreadFiles } }) => (
            <Fragment key={repository}>
              <Rows
                title={repository}
                heads={['Place', 'Access', 'State', 'Proof', 'Note']}
                rows={consumers.map(({ file, line, writes, state, byModel, level, note }) => [
                  `${file}:${line}`,
                  writes ? 'Writes' : 'Reads',
                  (STATES[state] ?? state) + (byModel ? ', by a model' : ''),
                  level && (LEVELS[level] ?? level),
                  note,
                ])}
              />
              <Text as="p" color="secondary">
                Scanned {time(atMillis)}.{' '}
                {pullRequest && (
                  <>
                    The <WebLink url={pullRequest.url}>pull request</WebLink> is {pullRequest.state}.{' '}
                  </>
                )}
                {unreadFiles > 0 && `Files of ${repository} that were not understood: ${number(unreadFiles)}.`}
              </Text>
            </Fragment>
          ))}
        </>
      )}
    </Await>
  );
}
