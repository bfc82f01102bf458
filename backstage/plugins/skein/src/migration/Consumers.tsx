import { Link, Text } from '@backstage/ui';
import type { ConsumerState, MigrationRow, ProofLevel, ScannedRepository } from '@skein/backstage-plugin-common';
import { Fragment } from 'react';
import { useRead } from '../api/hooks';
import { number, time } from '../parts/format';
import { Code, Rows } from '../parts/layout';
import { Await } from '../parts/problems';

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
  return (
    <Await loaded={useRead<ScannedRepository[]>(`/migrations/${row.id}/consumers`, { live: true })}>
      {repositories => (
        <>
          {repositories.length === 0 && (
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
                    The <Link href={pullRequest.url}>pull request</Link> is {pullRequest.state}.{' '}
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
