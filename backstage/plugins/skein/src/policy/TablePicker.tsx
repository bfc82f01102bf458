import { Button, Checkbox, SearchField, Text } from '@backstage/ui';
import { counted, type Page, type SourceTable, withQuery } from '@skein/backstage-plugin-common';
import { useState } from 'react';
import { useRead } from '../api/hooks';
import { number } from '../parts/format';
import { Await } from '../parts/problems';
import styles from '../parts/styles.module.css';

const LISTED = 1000;
const SHOWN = 48;

type Props = { connection: string; chosen: string[]; onChange: (chosen: string[]) => void };

export function TablePicker({ connection, chosen, onChange }: Props): JSX.Element {
  const [text, setText] = useState('');
  const loaded = useRead<Page<SourceTable>>(withQuery(`/connections/${connection}/tables`, { text, limit: LISTED }), {
    keep: true,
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
      </div>
      <Await loaded={loaded}>
        {({ items, total }) => (
          <>
            <div className={styles.choices} role="group" aria-label="Tables">
              {items.slice(0, SHOWN).map(({ name, policies }) => (
                <Checkbox
                  key={name}
                  isSelected={chosen.includes(name)}
                  onChange={on => onChange(on ? [...chosen, name] : chosen.filter(other => other !== name))}
                >
                  {name}
                  {policies.length > 0 && ` (in ${policies.join(', ')})`}
                </Checkbox>
              ))}
            </div>
            <Text color="secondary" role="status">
              {number(chosen.length)} chosen. {counted(total, 'table')} found
              {total > SHOWN && `; search to see more than the first ${SHOWN}`}.
            </Text>
          </>
        )}
      </Await>
    </>
  );
}
