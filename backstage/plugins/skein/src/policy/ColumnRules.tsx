import { Button, TextField } from '@backstage/ui';
import styles from '../parts/styles.module.css';
import type { ColumnRule } from './draft';

const KINDS: Record<ColumnRule['kind'], { button: string; column: string; argument?: string }> = {
  add: { button: 'Add a column', column: 'New column', argument: 'Its type' },
  rename: { button: 'Rename a column', column: 'Column to rename', argument: 'New name' },
  cast: { button: 'Change a type', column: 'Column to cast', argument: 'New type' },
  drop: { button: 'Drop a column', column: 'Column to drop' },
};

export function ColumnRules({
  rules,
  onChange,
}: {
  rules: ColumnRule[];
  onChange: (rules: ColumnRule[]) => void;
}): JSX.Element {
  return (
    <>
      {rules.map((rule, index) => {
        const labels = KINDS[rule.kind];
        const change = (part: Partial<ColumnRule>): void =>
          onChange(rules.map(other => (other === rule ? { ...rule, ...part } : other)));
        return (
          <div key={index} className={styles.fields} role="group" aria-label={`Column rule ${index + 1}`}>
            <TextField label={labels.column} value={rule.column} onChange={column => change({ column })} />
            {labels.argument ? (
              <TextField label={labels.argument} value={rule.argument} onChange={argument => change({ argument })} />
            ) : (
              <div />
            )}
            <div>
              <Button variant="tertiary" onPress={() => onChange(rules.filter(other => other !== rule))}>
                Remove rule
              </Button>
            </div>
          </div>
        );
      })}
      <div className={styles.wrap}>
        {(Object.keys(KINDS) as ColumnRule['kind'][]).map(kind => (
          <Button
            key={kind}
            variant="secondary"
            onPress={() => onChange([...rules, { kind, column: '', argument: '' }])}
          >
            {KINDS[kind].button}
          </Button>
        ))}
      </div>
    </>
  );
}
