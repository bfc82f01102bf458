// A plan as a diff. Skein words each line.
import { Text } from '@backstage/ui';
import { counted, type DiffLine, type PlanChange, type PlanDiff } from '@skein/backstage-plugin-common';
import type { ReactNode } from 'react';
import { Disclosure, Rows } from '../parts/layout';
import styles from '../parts/styles.module.css';

const NAMED_TABLES = 8;
const WARNING = { symbol: '!', tone: styles.attention };
const SIGNS: Partial<Record<DiffLine['sign'], typeof WARNING>> = {
  added: { symbol: '+', tone: styles.done },
  removed: { symbol: '-', tone: styles.failed },
  changed: { symbol: '~', tone: styles.running },
};

export function DiffLines({ label, lines }: { label: string; lines: DiffLine[] }): JSX.Element {
  return (
    <ul className={styles.diff} aria-label={label}>
      {lines.map(({ sign, name, text }, index) => {
        const { symbol, tone } = SIGNS[sign] ?? WARNING;
        return (
          <li key={index} className={tone}>
            <span role="img" aria-label={sign}>
              {symbol}
            </span>{' '}
            {name && <strong>{name}</strong>} <span>{text}</span>
          </li>
        );
      })}
    </ul>
  );
}

export function Diff({ diff: { lines } }: { diff: PlanDiff }): JSX.Element {
  if (lines.length === 0) return <Text as="p">No row or column changes.</Text>;
  return <DiffLines label="Changes" lines={lines} />;
}

export function SinceApproval({ diff: { lines } }: { diff: PlanDiff }): JSX.Element {
  if (lines.length === 0) return <Text as="p">The columns, rules and checks are as last approved.</Text>;
  return (
    <>
      <Text as="p" weight="bold">
        Since the last approval
      </Text>
      <DiffLines label="Since the last approval" lines={lines} />
    </>
  );
}

export function PlanChanges({ title, changes }: { title: string; changes: PlanChange[] }): JSX.Element {
  return (
    <Rows
      title={title}
      heads={['What', 'Before', 'Now']}
      rows={changes.map(({ part, name, before, after }) => [
        `${part.replace('Column', ' column')} ${name}`,
        before ?? '–',
        after ?? '–',
      ])}
    />
  );
}

/** The names of the tables that share a diff. */
export function TableNames({ names }: { names: ReactNode[] }): JSX.Element {
  const list = (
    <ul className={styles.wrap}>
      {names.map((name, index) => (
        <li key={index}>
          <Text>{name}</Text>
        </li>
      ))}
    </ul>
  );
  if (names.length <= NAMED_TABLES) return list;
  return <Disclosure title={`Names of the ${counted(names.length, 'table')}`}>{list}</Disclosure>;
}

/** The tables that jobs write from a masked, filtered or deduplicated one. */
export function Downstream({ tables = [] }: { tables?: string[] }): JSX.Element | null {
  if (tables.length === 0) return null;
  return (
    <>
      <Text as="p">Through your jobs, these changes will also reach:</Text>
      <TableNames names={[...new Set(tables)]} />
    </>
  );
}

export function groupTitle(tables: number): string {
  return tables === 1 ? '1 table' : `${counted(tables, 'table')} with the same changes`;
}
