import { Button, Select, TextField } from '@backstage/ui';
import { RULE_FORMS } from '@skein/backstage-plugin-common';
import styles from '../parts/styles.module.css';
import type { ColumnRule } from './draft';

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
        const form = RULE_FORMS.find(({ key }) => key === rule.kind);
        const change = (key: string, value: string): void =>
          onChange(
            rules.map(other => (other === rule ? { ...rule, values: { ...rule.values, [key]: value } } : other)),
          );
        return (
          <div key={index} className={styles.fields} role="group" aria-label={`Column rule ${index + 1}`}>
            {form?.fields.map(({ key, title, choices, default: usual }, position) =>
              choices.length > 0 ? (
                <Select
                  key={key}
                  label={title}
                  placeholder="Choose"
                  options={choices.map(id => ({ id, label: id }))}
                  value={rule.values[key] || usual || null}
                  onChange={id => change(key, String(id))}
                />
              ) : (
                <TextField
                  key={key}
                  label={position === 0 ? `${title} (${form.key})` : title}
                  value={rule.values[key] ?? ''}
                  onChange={value => change(key, value)}
                />
              ),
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
        {RULE_FORMS.map(({ key, action }) => (
          <Button key={key} variant="secondary" onPress={() => onChange([...rules, { kind: key, values: {} }])}>
            {action}
          </Button>
        ))}
      </div>
    </>
  );
}
