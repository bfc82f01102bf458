import { Checkbox, TextField } from '@backstage/ui';
import styles from '../parts/styles.module.css';
import type { Draft } from './draft';

const SLOT_FIELDS: { key: keyof Draft['slot']; label: string; placeholder: string }[] = [
  { key: 'at', label: 'The time slot begins at', placeholder: '02:00' },
  { key: 'length', label: 'Length of the slot', placeholder: '2h' },
  { key: 'zone', label: 'Time zone of the slot', placeholder: 'UTC' },
  { key: 'days', label: 'Days of the slot, if not all', placeholder: 'sat, sun' },
];

type Props = { draft: Draft; onChange: (part: Partial<Draft>) => void };

/** The settings with which the fleet moves the jobs by itself. */
export function JobFields({ draft, onChange }: Props): JSX.Element {
  return (
    <>
      <div className={styles.fields}>
        <TextField
          label="Repositories of the jobs"
          description="Skein edits their jobs and opens pull requests. Separate them by commas."
          placeholder="data/etl"
          value={draft.repositories}
          onChange={repositories => onChange({ repositories })}
        />
        <TextField
          label="Connection of the repositories"
          description="A connection to GitHub, GitLab or Gitea."
          value={draft.forge}
          onChange={forge => onChange({ forge })}
        />
      </div>
      <Checkbox isSelected={draft.stopsByCommand} onChange={stopsByCommand => onChange({ stopsByCommand })}>
        Skein stops and starts the writers with the source's command
      </Checkbox>
      <Checkbox isSelected={draft.merge} onChange={merge => onChange({ merge })}>
        Skein merges the approved pull requests
      </Checkbox>
      <div className={styles.fields}>
        {SLOT_FIELDS.map(({ key, label, placeholder }) => (
          <TextField
            key={key}
            label={label}
            placeholder={placeholder}
            value={draft.slot[key]}
            onChange={value => onChange({ slot: { ...draft.slot, [key]: value } })}
          />
        ))}
      </div>
    </>
  );
}
