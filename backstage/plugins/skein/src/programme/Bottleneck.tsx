// Where the fleet's time went in the last minutes. The labels come from Skein.
import { Text } from '@backstage/ui';
import { counted, type FleetBottleneck, withQuery } from '@skein/backstage-plugin-common';
import { useRead } from '../api/hooks';
import { duration, number } from '../parts/format';
import { Disclosure, Prose, Rows, Section } from '../parts/layout';
import { Await, Warnings } from '../parts/problems';
import styles from '../parts/styles.module.css';

export function Bottleneck({ policy }: { policy?: string }): JSX.Element {
  const loaded = useRead<FleetBottleneck>(withQuery('/fleet/bottleneck', { policy }), { live: true });
  return (
    <Section title="Bottleneck">
      <Await loaded={loaded}>{bottleneck => <Causes {...bottleneck} />}</Await>
    </Section>
  );
}

function Causes({ summary, note, windowSeconds, slots, shares, waiting }: FleetBottleneck): JSX.Element {
  return (
    <>
      <Text as="p">
        <Prose>{summary}</Prose>
      </Text>
      {note && <Warnings warnings={[note]} />}
      <Disclosure title="Where the time went">
        <div className={`${styles.fields} ${styles.halves} ${styles.top}`}>
          <Rows
            title={`Time of ${counted(slots, 'slot')} in the last ${duration(windowSeconds * 1000)}`}
            heads={['Cause', 'Share']}
            rows={shares.map(({ cause, label, percent }) => [
              <Prose>{label}</Prose>,
              <div className={styles.share}>
                {percent} %
                <div className={styles.bar} aria-hidden>
                  <span
                    className={cause === 'idle' ? styles.waiting : styles.running}
                    style={{ width: `${percent}%` }}
                  />
                </div>
              </div>,
            ])}
          />
          <Rows
            title="Tables that wait now"
            heads={['Cause', 'Tables']}
            rows={waiting.map(({ label, tables }) => [<Prose>{label}</Prose>, number(tables)])}
          />
        </div>
      </Disclosure>
    </>
  );
}
