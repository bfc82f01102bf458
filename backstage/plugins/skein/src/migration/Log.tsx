import { Alert, Checkbox, Text } from '@backstage/ui';
import { type MigrationLog, withQuery } from '@skein/backstage-plugin-common';
import { useState } from 'react';
import { useRead } from '../api/hooks';
import { time } from '../parts/format';
import { Rows } from '../parts/layout';
import { Await } from '../parts/problems';
import styles from '../parts/styles.module.css';

export function Log({ id }: { id: string }): JSX.Element {
  const [onlyWarnings, setOnlyWarnings] = useState(false);
  const path = withQuery(`/migrations/${id}/logs`, { warnings: onlyWarnings || undefined });
  const loaded = useRead<MigrationLog>(path, { live: true, keep: true });
  return (
    <>
      <Checkbox isSelected={onlyWarnings} onChange={setOnlyWarnings}>
        Only warnings and errors
      </Checkbox>
      <Await loaded={loaded}>
        {({ lines, silent, dropped }) => (
          <>
            {silent.map(({ node, nodeName, why }) => (
              <Alert
                key={node}
                icon
                status="warning"
                title={`Node ${nodeName ?? node} did not answer: ${why}`}
                description="Only its stored warnings and errors are shown."
              />
            ))}
            <Rows
              title="Recent log lines"
              heads={['When', 'Node', 'Level', 'Text']}
              rows={lines.map(({ atMillis, node, nodeName, level, text }) => [
                ...[time(atMillis), nodeName ?? node, level].map(cell => (
                  <span className={styles.unbroken}>{cell}</span>
                )),
                <code>{text}</code>,
              ])}
            />
            {dropped && (
              <Text color="secondary">
                Some warnings and errors were dropped because of the size limits of the stored log.
              </Text>
            )}
          </>
        )}
      </Await>
    </>
  );
}
