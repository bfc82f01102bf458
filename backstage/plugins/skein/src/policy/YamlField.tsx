import { TextAreaField } from '@backstage/ui';

export function YamlField({ value, onChange }: { value: string; onChange: (value: string) => void }): JSX.Element {
  return (
    <TextAreaField
      label="YAML"
      description="To read about every key, run: skein docs policy"
      rows={20}
      value={value}
      onChange={onChange}
    />
  );
}
