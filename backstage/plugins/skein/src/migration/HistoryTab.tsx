import type { MigrationDetail } from '@skein/backstage-plugin-common';
import { useRights } from '../api/rights';
import { PartialRollback } from '../lifecycle/PartialRollback';
import { number, time, withNames } from '../parts/format';
import { Disclosure, Rows } from '../parts/layout';
import { Log } from './Log';
import { Rounds } from './Rounds';

export function HistoryTab({ detail, hasRounds }: { detail: MigrationDetail; hasRounds: boolean }): JSX.Element {
  const { row, actions, batches, story = [] } = detail;
  // The ledger has the same conditions for a partial rollback as for a verification.
  const mayUndo = useRights().may('rollback', row.team) && actions.some(({ verb }) => verb === 'verify');
  return (
    <>
      <Rows
        title="Who did what"
        heads={['When', 'Who', 'What']}
        rows={story.map(({ atMillis, actor, what }) => [time(atMillis), withNames(actor), withNames(what)]).reverse()}
      />
      {hasRounds && <Rounds key={row.follow?.rounds} id={row.id} />}
      {hasRounds && mayUndo && <PartialRollback id={row.id} />}
      <Disclosure title="Batches">
        <Rows
          title={batches.length < row.batches ? `The first ${number(batches.length)} batches` : 'Batches'}
          heads={['Batch', 'State', 'Rows read', 'Removed', 'Written', 'Last failure']}
          rows={batches.map(one => [
            one.id,
            one.state,
            ...[one.rowsIn, one.rowsRemoved, one.rowsOut].map(number),
            one.problem && `${one.problem.code}: ${one.problem.why}`,
          ])}
        />
      </Disclosure>
      <Disclosure title="Log">
        <Log id={row.id} />
      </Disclosure>
    </>
  );
}
