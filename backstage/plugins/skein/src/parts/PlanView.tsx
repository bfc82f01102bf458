import { Alert, Text } from '@backstage/ui';
import type { TargetColumn, PlanOutline, Rule } from '@skein/backstage-plugin-common';
import { sentence } from './format';
import { Code, Rows, Stack } from './layout';
import styles from './styles.module.css';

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

export function PlanView({ plan }: { plan: PlanOutline }): JSX.Element {
  const types = new Map(plan.source.columns.map(({ name, type }) => [name, type]));
  const originOf = ({ origin }: TargetColumn): string => {
    if (origin.kind === 'source') return `${origin.column} ${types.get(origin.column)}`;
    if (origin.kind === 'computed') return origin.sql;
    if (origin.kind === 'constant') return `added, with ${JSON.stringify(origin.value)}`;
    return origin.kind === 'table' ? "the name of the row's table" : 'as the script says';
  };
  const notes = [...plan.rules.map(({ id, rule }) => `${id} ${effectOf(rule)}`), ...plan.notes];
  const kept = new Set(
    plan.target.columns.map(
      ({ origin }) => ('column' in origin && origin.column) || ('replaces' in origin && origin.replaces),
    ),
  );
  const dropped = plan.source.columns.filter(({ name }) => !kept.has(name));
  return (
    <Stack>
      <Text as="p">
        <strong>Strategy {plan.strategy.kind}:</strong> {sentence(plan.strategy.reason)}
      </Text>
      {notes.length > 0 && (
        <Alert
          icon
          status="info"
          title="What changes, and what is assumed"
          description={
            <ul className={styles.lines}>
              {notes.map(note => (
                <li key={note}>{note}</li>
              ))}
            </ul>
          }
        />
      )}
      <Rows
        title={`Columns of ${plan.target.name}`}
        heads={['Column', 'Type', 'In the source']}
        rows={[
          ...plan.target.columns.map(column => [column.name, column.type, originOf(column)]),
          ...dropped.map(({ name, type }) => [<strong>dropped</strong>, '', `${name} ${type}`]),
        ]}
      />
      <Text as="p" weight="bold">
        Script
      </Text>
      <Code>{plan.script}</Code>
      <Text as="p">
        <strong>To undo it:</strong> {sentence(plan.undo)}
      </Text>
    </Stack>
  );
}
