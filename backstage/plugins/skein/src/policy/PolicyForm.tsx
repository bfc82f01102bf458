import { Button, Checkbox, Select, Text, TextField } from '@backstage/ui';
import type { ConnectionRow, Rights } from '@skein/backstage-plugin-common';
import { useState } from 'react';
import { Section } from '../parts/layout';
import styles from '../parts/styles.module.css';
import { ColumnRules } from './ColumnRules';
import { type Draft, emptyDraft, toYaml } from './draft';
import { JobFields } from './JobFields';
import { Review } from './Review';
import { TablePicker } from './TablePicker';
import { YamlField } from './YamlField';

function only(values: string[]): string {
  return values.length === 1 ? values[0] : '';
}

function Choice({
  label,
  values,
  value,
  onChange,
}: {
  label: string;
  values: string[];
  value: string;
  onChange: (value: string) => void;
}): JSX.Element {
  return (
    <Select
      label={label}
      placeholder="Choose"
      options={values.map(id => ({ id, label: id }))}
      value={value || null}
      onChange={id => onChange(String(id))}
    />
  );
}

export function PolicyForm({ connections, grants }: { connections: ConnectionRow[]; grants: Rights[] }): JSX.Element {
  const operates = grants.filter(({ roles }) => roles.includes('operator'));
  const teams = [...new Set(operates.flatMap(grant => grant.teams ?? []))];
  const sources = connections.filter(({ source }) => source).map(({ name }) => name);
  const targets = connections.filter(({ target }) => target).map(({ name }) => name);
  const [draft, setDraft] = useState(
    emptyDraft({
      team: only(teams),
      source: only(sources.filter(name => !targets.includes(name))),
      target: only(targets),
    }),
  );
  const [yaml, setYaml] = useState<string>();
  const change = (part: Partial<Draft>): void => setDraft(last => ({ ...last, ...part }));

  if (yaml !== undefined) {
    return (
      <>
        <Section title="Policy">
          <YamlField value={yaml} onChange={setYaml} />
          <div>
            <Button variant="tertiary" onPress={() => setYaml(undefined)}>
              Discard these edits and go back to the form
            </Button>
          </div>
        </Section>
        <Review policy={yaml} missing={[]} />
      </>
    );
  }
  const required = {
    tables: draft.tables.length,
    'a target': draft.target,
    "the policy's name": draft.name,
    'a team': draft.team,
  };
  return (
    <>
      <Section title="Tables">
        <div className={styles.fields}>
          <Choice
            label="Source"
            values={sources}
            value={draft.source}
            onChange={source => source !== draft.source && change({ source, tables: [] })}
          />
          <Choice label="Target" values={targets} value={draft.target} onChange={target => change({ target })} />
          <TextField
            label="Names of the new tables"
            value={draft.targetName}
            onChange={targetName => change({ targetName })}
          />
        </div>
        {draft.source && (
          <TablePicker
            key={draft.source}
            connection={draft.source}
            chosen={draft.tables}
            onChange={tables => change({ tables })}
          />
        )}
      </Section>
      <Section title="Rules">
        <Checkbox isSelected={draft.dropDuplicates} onChange={dropDuplicates => change({ dropDuplicates })}>
          Remove rows that are exact duplicates
        </Checkbox>
        <TextField
          label="Keep only rows where"
          secondaryLabel="optional, in SQL"
          value={draft.filter}
          onChange={filter => change({ filter })}
        />
        <ColumnRules rules={draft.columns} onChange={columns => change({ columns })} />
        <Checkbox
          isSelected={draft.strategy === 'merge'}
          onChange={on => change({ strategy: on ? 'merge' : undefined })}
        >
          Merge the tables that get the same new name
        </Checkbox>
        <Checkbox
          isSelected={draft.strategy === 'adopt'}
          onChange={on => change({ strategy: on ? 'adopt' : undefined })}
        >
          Adopt Parquet files without a copy; the source's files must then stay
        </Checkbox>
        <Checkbox
          isSelected={draft.strategy === 'compare'}
          onChange={on => change({ strategy: on ? 'compare' : undefined })}
        >
          Only compare with tables that exist; write nothing
        </Checkbox>
        <div className={styles.fields}>
          <Choice
            label="If a table exists"
            values={['refuse', 'append', 'replacePartitions', 'upsert']}
            value={draft.ifExists}
            onChange={ifExists => change({ ifExists })}
          />
          {draft.ifExists === 'upsert' && (
            <TextField
              label="Key columns"
              secondaryLabel="separated by commas"
              value={draft.upsertKey}
              onChange={upsertKey => change({ upsertKey })}
            />
          )}
          <TextField
            label="Most rejected rows, %"
            secondaryLabel="optional"
            value={draft.maxRejects}
            onChange={maxRejects => change({ maxRejects })}
          />
        </div>
      </Section>
      {draft.strategy !== 'compare' && (
        <Section title="Cut-over">
          <Text as="p">
            No cut-over begins until the jobs are scanned and the other required checks are met. To choose them, set
            cutover.require in the YAML.
          </Text>
          <div className={styles.fields}>
            <TextField
              label="Quiet time"
              description="How long the old table must stay unchanged after its writers have stopped."
              placeholder="15m"
              value={draft.quiet}
              onChange={quiet => change({ quiet })}
            />
            <TextField
              label="Longest wait for the writers"
              description="The cut-over is given up after this time. It must exceed the quiet time."
              placeholder="1h"
              value={draft.timeout}
              onChange={timeout => change({ timeout })}
            />
            <TextField
              label="Probation"
              description="How long the old table is watched before it can be retired."
              placeholder="14d"
              value={draft.probation}
              onChange={probation => change({ probation })}
            />
          </div>
          <JobFields draft={draft} onChange={change} />
        </Section>
      )}
      <Section title="Policy">
        <div className={styles.fields}>
          <TextField
            label="Policy name"
            secondaryLabel="lower case, digits and -"
            value={draft.name}
            onChange={name => change({ name })}
          />
          {operates.every(grant => grant.teams) ? (
            <Choice label="Team" values={teams} value={draft.team} onChange={team => change({ team })} />
          ) : (
            <TextField label="Team" value={draft.team} onChange={team => change({ team })} />
          )}
        </div>
        <Checkbox isSelected={draft.follow} onChange={follow => change({ follow })}>
          The tables are still written: keep them in sync every hour
        </Checkbox>
        <Checkbox isSelected={draft.notBySubmitter} onChange={notBySubmitter => change({ notBySubmitter })}>
          Somebody other than me must approve
        </Checkbox>
        <div>
          <Button variant="tertiary" onPress={() => setYaml(toYaml(draft))}>
            Edit as YAML, for checks, partitioning and more
          </Button>
        </div>
      </Section>
      <Review
        policy={toYaml(draft)}
        missing={Object.entries(required)
          .filter(([, value]) => !value)
          .map(([what]) => what)}
      />
    </>
  );
}
