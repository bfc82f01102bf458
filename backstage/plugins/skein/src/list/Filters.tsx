import { Button, SearchField, Select, ToggleButton, ToggleButtonGroup } from '@backstage/ui';
import { type Facets, type TableStage, withQuery } from '@skein/backstage-plugin-common';
import { useEffect, useState } from 'react';
import { useRead } from '../api/hooks';
import { number } from '../parts/format';
import { countOf, lookOf, lookOfStage, STAGES } from '../parts/phases';
import styles from '../parts/styles.module.css';
import { FACETS, type Filter, joinValues, splitValues } from './address';

type StateChoice = { label: string; state: string; phase: string; count: number };

/** The API's state `completed` includes abandoned work, which must not be read as done. */
function stateChoices(facets?: Facets): StateChoice[] {
  const inState = (state: string): number => countOf(facets, 'state', state);
  const abandoned = countOf(facets, 'phase', 'cancelled') + countOf(facets, 'phase', 'rolled_back');
  return [
    { label: 'All', state: '', phase: '', count: facets?.total ?? 0 },
    { label: 'Active', state: 'active', phase: '', count: inState('active') },
    { label: 'Need a person', state: 'attention', phase: '', count: inState('attention') },
    { label: 'Done', state: 'completed', phase: 'committed,compared', count: inState('completed') - abandoned },
    { label: 'Cancelled or rolled back', state: 'completed', phase: 'cancelled,rolled_back', count: abandoned },
  ];
}

type Props = { filter: Filter; facets?: Facets; onChange: (change: Filter) => void };

export function Filters({ filter, facets, onChange }: Props): JSX.Element {
  // The address follows a key press a moment later, and the field must not wait for it.
  const [typed, setTyped] = useState<string>();
  useEffect(() => setTyped(last => (last === (filter.text ?? '') ? undefined : last)), [filter.text]);
  // A choice replaces the state and the phase, so its count must ignore them.
  const isNarrowed = Boolean(filter.state || filter.phase);
  const wider = useRead<Facets>(
    isNarrowed ? withQuery('/migrations/facets', { ...filter, state: '', phase: '' }) : undefined,
    { live: true, keep: true },
  );
  const counts = isNarrowed ? wider.value : facets;
  const choices = stateChoices(counts);
  const current = choices.filter(
    ({ state, phase }) => state === (filter.state ?? '') && (!phase || phase === filter.phase),
  );
  return (
    <>
      <div className={styles.wrap}>
        <ToggleButtonGroup
          aria-label="State"
          disallowEmptySelection
          style={{ flexWrap: 'wrap' }}
          selectedKeys={current.map(({ label }) => label)}
          onSelectionChange={([key]) => {
            const { state, phase } = choices.find(({ label }) => label === key) ?? choices[0];
            onChange({ state, phase });
          }}
        >
          {choices.map(({ label, count }) => (
            <ToggleButton key={label} id={label}>
              {label} {counts && number(count)}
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
      <div className={`${styles.fields} ${styles.filters}`}>
        {Object.entries(FACETS).map(([name, label]) => {
          const chosen = splitValues(filter[name]);
          const found = facets?.facets.find(facet => facet.name === name)?.values.map(({ value }) => value) ?? [];
          const options = [...new Set([...(name === 'stage' ? Object.keys(STAGES) : found), ...chosen])].map(id => ({
            id,
            label:
              name === 'stage'
                ? lookOfStage(id as TableStage).label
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
