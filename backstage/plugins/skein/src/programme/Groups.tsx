import { Link, Text } from '@backstage/ui';
import type { ProgrammeGroup } from '@skein/backstage-plugin-common';
import { bytes, number } from '../parts/format';
import { lookOfStage } from '../parts/phases';
import styles from '../parts/styles.module.css';

/** A bar for each wave or team, with the furthest stage on the left. */
export function Groups({
  title,
  root,
  groups,
}: {
  title: string;
  root: string;
  groups: ProgrammeGroup[];
}): JSX.Element {
  return (
    <>
      <Text as="p" weight="bold">
        {title}
      </Text>
      <ul className={styles.groups} aria-label={title}>
        {groups
          .filter(({ stages }) => stages[0].tables > 0)
          .map(group => (
            <Group key={group.name} root={root} group={group} />
          ))}
      </ul>
    </>
  );
}

function Group({ root, group: { name, stages } }: { root: string; group: ProgrammeGroup }): JSX.Element {
  const parts = stages
    .map(({ stage, current }) => ({ ...lookOfStage(stage), count: current }))
    .filter(({ count }) => count > 0)
    .reverse();
  return (
    <li>
      <Text>{name}</Text>
      <div className={styles.bar} aria-hidden>
        {parts.map(({ label, tone, count }) => (
          <span key={label} className={tone} style={{ flex: `${count} 0 3px` }} title={label} />
        ))}
      </div>
      <div className={styles.wrap}>
        {stages
          .filter(({ tables }) => tables > 0)
          .map(total => (
            <Link key={total.stage} href={`${root}?${total.query}`} title={bytes(total.bytes)}>
              {number(total.tables)} {lookOfStage(total.stage).label.toLowerCase()}
            </Link>
          ))}
      </div>
    </li>
  );
}
