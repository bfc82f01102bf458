import { Text } from '@backstage/ui';
import { counted, type TargetColumn, type PlanOutline, type Rule } from '@skein/backstage-plugin-common';
import type { ReactNode } from 'react';
import { sentence } from '../parts/format';
import { Code, Disclosure, Prose, Rows, Stack } from '../parts/layout';
import styles from '../parts/styles.module.css';
import { Diff, Downstream } from './Diff';

function effectOf(rule: Rule): string {
  switch (rule.kind) {
    case 'filter':
      return `keeps only rows where ${rule.sql}`;
    case 'dropExactDuplicates':
      return 'removes rows that are exact duplicates';
    case 'keepOne':
    case 'upsert':
      return `keeps one row for each ${rule.key.join(', ')}`;
    default:
      return 'removes rows, as the script says';
  }
}

/** The diff, then the children, then details on request. Without a diff, the details are open. */
export function PlanView({ plan, children }: { plan: PlanOutline; children?: ReactNode }): JSX.Element {
  const types = new Map(plan.source.columns.map(({ name, type }) => [name, type]));
  const originOf = ({ origin }: TargetColumn): string => {
    if (origin.kind === 'source') return `${origin.column} ${types.get(origin.column)}`;
    if (origin.kind === 'computed') return origin.sql;
    if (origin.kind === 'constant') return `added, with ${JSON.stringify(origin.value)}`;
    return origin.kind === 'table' ? "the name of the row's table" : 'as the script says';
  };
  const notes = plan.diff ? plan.notes : [...plan.rules.map(({ rule }) => `A rule ${effectOf(rule)}`), ...plan.notes];
  const kept = new Set(
    plan.target.columns.map(
      ({ origin }) => ('column' in origin && origin.column) || ('replaces' in origin && origin.replaces),
    ),
  );
  const dropped = plan.source.columns.filter(({ name }) => !kept.has(name));
  return (
    <Stack>
      {plan.diff && <Diff diff={plan.diff} />}
      <Downstream tables={plan.downstream} />
      {children}
      <Disclosure
        title={notes.length > 0 ? `Strategy and ${counted(notes.length, 'note')}` : 'Strategy'}
        startsOpen={!plan.diff}
      >
        <Text as="p">
          <strong>Strategy {plan.strategy.kind}:</strong> {sentence(plan.strategy.reason)}
        </Text>
        {notes.length > 0 && (
          <ul className={styles.lines}>
            {notes.map(note => (
              <li key={note}>
                <Text>
                  <Prose>{note}</Prose>
                </Text>
              </li>
            ))}
          </ul>
        )}
        <Text as="p">
          <strong>To undo it:</strong> <Prose>{sentence(plan.undo)}</Prose>
        </Text>
      </Disclosure>
      <Disclosure title="All columns" startsOpen={!plan.diff}>
        <Rows
          title={`Columns of ${plan.target.name}`}
          heads={['Column', 'Type', 'In the source']}
          rows={[
            ...plan.target.columns.map(column => [column.name, column.type, originOf(column)]),
            ...dropped.map(({ name, type }) => [<strong>dropped</strong>, '', `${name} ${type}`]),
          ]}
        />
      </Disclosure>
      <Disclosure title="Equivalent Spark SQL">
        <Code>{plan.script}</Code>
      </Disclosure>
    </Stack>
  );
}
