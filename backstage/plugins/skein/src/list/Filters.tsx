import { Button, SearchField, Select, ToggleButton, ToggleButtonGroup } from '@backstage/ui';
import type { Facets } from '@skein/backstage-plugin-common';
import { useEffect, useState } from 'react';
import { number } from '../parts/format';
import { countOf, lookOf, STAGES } from '../parts/phases';
import styles from '../parts/styles.module.css';
import { FACETS, type Filter, joinValues, splitValues } from './address';

const STATES = { active: 'Active', attention: 'Need a person', completed: 'Completed' };

type Props = { filter: Filter; facets?: Facets; onChange: (change: Filter) => void };

export function Filters({ filter, facets, onChange }: Props): JSX.Element {
  // The address follows a key press a moment later, and the field must not wait for it.
  const [typed, setTyped] = useState<string>();
  useEffect(() => setTyped(last => (last === (filter.text ?? '') ? undefined : last)), [filter.text]);
  const states = Object.entries(STATES).map(([id, label]) => ({ id, label, count: countOf(facets, 'state', id) }));
  const all = { id: 'all', label: 'All', count: states.reduce((sum, { count }) => sum + count, 0) };
  return (
    <>
      <div className={styles.wrap}>
        <ToggleButtonGroup
          aria-label="State"
          disallowEmptySelection
          style={{ flexWrap: 'wrap' }}
          selectedKeys={[filter.state ?? 'all']}
          onSelectionChange={([state]) => onChange({ state: state === 'all' ? '' : String(state), phase: '' })}
        >
          {[all, ...states].map(({ id, label, count }) => (
            <ToggleButton key={id} id={id}>
              {label} {facets && number(count)}
            </ToggleButton>
          ))}
        </ToggleButtonGroup>
        <SearchField
          aria-label="Search"
          placeholder="Search tables, policies, teams and errors"
          style={{ flex: '1 1 14rem' }}
          value={typed ?? filter.text ?? ''}
          onChange={text => {
            setTyped(text);
            onChange({ text });
          }}
        />
        {Object.keys(filter).length > 0 && (
          <Button
            variant="tertiary"
            onPress={() => onChange(Object.fromEntries(Object.keys(filter).map(key => [key, ''])))}
          >
            Clear filters
          </Button>
        )}
      </div>
      <div className={styles.fields}>
        {Object.entries(FACETS).map(([name, label]) => {
          const chosen = splitValues(filter[name]);
          const found = facets?.facets.find(facet => facet.name === name)?.values.map(({ value }) => value) ?? [];
          const options = [...new Set([...(name === 'stage' ? Object.keys(STAGES) : found), ...chosen])].map(id => ({
            id,
            label:
              name === 'stage'
                ? id.replace('-', ' ')
                : `${name === 'phase' ? lookOf(id).label : id} (${number(countOf(facets, name, id))})`,
          }));
          return (
            <Select
              key={name}
              label={label}
              placeholder="All"
              selectionMode="multiple"
              options={options}
              value={chosen}
              onChange={values => onChange({ [name]: joinValues(values.map(String)) })}
            />
          );
        })}
      </div>
    </>
  );
}
