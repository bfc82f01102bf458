import { Button, Checkbox, SearchField, Text } from '@backstage/ui';
import { type AssessProgress, counted, type Page, type SourceTable, withQuery } from '@skein/backstage-plugin-common';
import { useState } from 'react';
import { useRead, useWrite } from '../api/hooks';
import { bytes, number } from '../parts/format';
import { Await, RequestAlert } from '../parts/problems';
import styles from '../parts/styles.module.css';

const LISTED = 1000;
const SHOWN = 48;
const NOTES: Record<string, string> = { decision: ', needs a decision', refused: ', refused', view: ', a view' };

type Props = { connection: string; chosen: string[]; onChange: (chosen: string[]) => void };

export function TablePicker({ connection, chosen, onChange }: Props): JSX.Element {
  const [text, setText] = useState('');
  const assessment = useWrite<AssessProgress>();
  const loaded = useRead<Page<SourceTable>>(withQuery(`/connections/${connection}/tables`, { text, limit: LISTED }), {
    keep: true,
    live: assessment.value !== undefined,
  });
  const free = loaded.value?.items.filter(({ policies }) => policies.length === 0).map(({ name }) => name) ?? [];
  return (
    <>
      <div className={styles.wrap}>
        <SearchField
          aria-label="Find tables"
          placeholder="Find tables"
          style={{ flex: '1 1 14rem' }}
          value={text}
          onChange={setText}
        />
        <Button
          variant="secondary"
          isDisabled={free.length === 0}
          onPress={() => onChange([...new Set([...chosen, ...free])])}
        >
          Choose {counted(free.length, 'table')} without a policy
        </Button>
        <Button variant="tertiary" isDisabled={chosen.length === 0} onPress={() => onChange([])}>
          Choose none
        </Button>
        <Button
          variant="tertiary"
          isDisabled={assessment.pending}
          onPress={() => assessment.send(`/connections/${connection}/assessment`, {})}
        >
          Show sizes
        </Button>
      </div>
      <RequestAlert problem={assessment.problem} />
      <Await loaded={loaded}>
        {({ items, total }) => (
          <>
            <div className={styles.choices} role="group" aria-label="Tables">
              {items.slice(0, SHOWN).map(({ name, policies, assessed }) => (
                <Checkbox
                  key={name}
                  isSelected={chosen.includes(name)}
                  onChange={on => onChange(on ? [...chosen, name] : chosen.filter(other => other !== name))}
                >
                  {name}
                  {assessed && `, ${bytes(assessed.bytes)}${NOTES[assessed.status] ?? ''}`}
                  {policies.length > 0 && ` (in ${policies.join(', ')})`}
                </Checkbox>
              ))}
            </div>
            <Text color="secondary" role="status">
              {number(chosen.length)} chosen. {counted(total, 'table')} found
              {total > SHOWN && `; search to see more than the first ${SHOWN}`}.
              {assessment.value && items.some(table => !table.assessed) && ' The tables are being assessed.'}
            </Text>
          </>
        )}
      </Await>
    </>
  );
}
