import { Button, Text } from '@backstage/ui';
import type { ActionAnswer, MigrationDetail, MigrationRow, VerificationReport } from '@skein/backstage-plugin-common';
import { Fragment } from 'react';
import { useRead, useWrite } from '../api/hooks';
import { useRights } from '../api/rights';
import { number, sentence, time } from '../parts/format';
import { Rows } from '../parts/layout';
import { Await, ProblemAlert, RequestAlert } from '../parts/problems';
import styles from '../parts/styles.module.css';
import { Ask } from './Confirm';
import { visible } from './visible';

export function Verification({ detail }: { detail: MigrationDetail }): JSX.Element {
  const { row, actions } = detail;
  const write = useWrite<ActionAnswer>();
  const mayVerify = useRights().may('verify', row.team) && actions.some(({ verb }) => verb === 'verify');
  const repair = actions.find(({ verb }) => verb === 'repair');
  const migrations = [row.id];
  return (
    <>
      {mayVerify && (
        <div className={styles.wrap}>
          {[false, true].map(quick => (
            <Button
              key={String(quick)}
              variant="secondary"
              isDisabled={write.pending}
              onPress={() => write.send('/verify', { migrations, quick })}
            >
              {quick ? 'Verify by metadata' : 'Verify every row'}
            </Button>
          ))}
          {repair && (
            <Ask verb="Repair" path="/verify" body={{ migrations, repair: true }} takesReason={false} destructive>
              <Text as="p">{repair.effect}</Text>
            </Ask>
          )}
        </div>
      )}
      <RequestAlert problem={write.problem} />
      {write.value?.refused.map(({ migration, problem }) => (
        <ProblemAlert key={migration} problem={problem} />
      ))}
      <Last key={row.follow?.verified?.atMillis} id={row.id} none="It has not been verified since it was published." />
    </>
  );
}

export function Comparison({ row }: { row: MigrationRow }): JSX.Element {
  return <Last key={`${row.run} ${row.phase}`} id={row.id} none="It has not been compared yet." />;
}

function Last({ id, none }: { id: string; none: string }): JSX.Element {
  return (
    <Await loaded={useRead<VerificationReport | null>(`/migrations/${id}/verification`)}>
      {report => (report ? <Findings report={report} /> : <Text color="secondary">{none}</Text>)}
    </Await>
  );
}

function Findings({ report }: { report: VerificationReport }): JSX.Element {
  return (
    <>
      <Text as="p" weight="bold">
        {time(report.atMillis)}: {report.summary}.
      </Text>
      {report.sums && (
        <Rows
          title="Both sides"
          heads={['Side', 'Rows', 'Checksum']}
          rows={report.sums.map(([side, { rows, sum }]) => [side, number(rows), <code>{sum}</code>])}
        />
      )}
      {report.findings.map(({ partition, what, cause, columns, samples }, index) => (
        <Fragment key={index}>
          <Text as="p">
            <code>{partition ?? 'The whole table'}</code> {sentence(what)}{' '}
            {columns.length > 0 && `Columns: ${columns.join(', ')}.`} {cause && `Likely cause: ${cause}.`}
          </Text>
          {samples.length > 0 && (
            <Rows
              title="Rows that only one side has"
              heads={['Only in', ...report.columns]}
              rows={samples.map(({ isSource, values }) => [
                isSource ? 'source' : 'target',
                ...values.map(value => (value === null ? <em>NULL</em> : visible(value))),
              ])}
            />
          )}
        </Fragment>
      ))}
      {report.more > 0 && <Text color="secondary">And {number(report.more)} more findings.</Text>}
    </>
  );
}
