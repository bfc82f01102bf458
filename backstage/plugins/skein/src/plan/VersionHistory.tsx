import type { GenerationRow } from '@skein/backstage-plugin-common';
import { time, withNames } from '../parts/format';
import { Rows } from '../parts/layout';

export function VersionHistory({ versions }: { versions: GenerationRow[] }): JSX.Element {
  return (
    <Rows
      title="Versions"
      heads={['Version', 'State', 'Applied', 'Reason', 'Approved by']}
      rows={versions.map(({ generation, summary, appliedBy, appliedAt, reason, approvedBy }) => [
        generation,
        withNames(summary),
        appliedBy ? `${time(appliedAt)} by ${withNames(appliedBy)}` : 'not recorded',
        reason,
        approvedBy.map(({ by }) => withNames(by)).join(', '),
      ])}
    />
  );
}
