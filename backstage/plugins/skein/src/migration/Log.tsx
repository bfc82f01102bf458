import { Alert } from '@backstage/ui';
import type { MigrationLog } from '@skein/backstage-plugin-common';
import { useRead } from '../api/hooks';
import { time } from '../parts/format';
import { Rows } from '../parts/layout';
import { Await } from '../parts/problems';

export function Log({ id }: { id: string }): JSX.Element {
  return (
    <Await loaded={useRead<MigrationLog>(`/migrations/${id}/logs`, { live: true })}>
      {({ lines, silent }) => (
        <>
          {silent.map(({ node, why }) => (
            <Alert key={node} icon status="warning" title={`The lines of node ${node} are missing: ${why}`} />
          ))}
          <Rows
            title="Recent log lines"
            heads={['When', 'Node', 'Level', 'Text']}
            rows={lines.map(({ atMillis, node, level, text }) => [time(atMillis), node, level, <code>{text}</code>])}
          />
        </>
      )}
    </Await>
  );
}
