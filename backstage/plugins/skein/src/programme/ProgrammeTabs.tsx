import { Link, Tab, TabList, TabPanel, Tabs } from '@backstage/ui';
import { counted, type ProgrammeOverview } from '@skein/backstage-plugin-common';
import { type ReactNode, useState } from 'react';
import { bytes, number } from '../parts/format';
import { Rows, Section, Stack } from '../parts/layout';
import { Groups } from './Groups';
import { InboxRows } from './Inbox';

type Props = { root: string; programme?: ProgrammeOverview; children: ReactNode };
type Panel = { id: string; label: string; content: ReactNode };

/** The list of tables, which is the first tab, and the programme's details. */
export function ProgrammeTabs({ root, programme, children }: Props): JSX.Element {
  const [selected, setSelected] = useState('tables');
  const panels = [
    { id: 'tables', label: 'Tables', content: children },
    ...(programme ? panelsOf(root, programme) : []),
  ];
  if (panels.every(({ id }) => id !== selected)) setSelected('tables');
  return (
    <Tabs selectedKey={selected} onSelectionChange={key => setSelected(String(key))}>
      <TabList aria-label="Views">
        {panels.map(({ id, label }) => (
          <Tab key={id} id={id}>
            {label}
          </Tab>
        ))}
      </TabList>
      {panels.map(({ id, content }) => (
        <TabPanel key={id} id={id} style={{ paddingInline: 0 }}>
          <Stack>{content}</Stack>
        </TabPanel>
      ))}
    </Tabs>
  );
}

function panelsOf(root: string, programme: ProgrammeOverview): Panel[] {
  const { assessed, databases, blockers, moreBlockers, waves, teams } = programme;
  const panels: Panel[] = [];
  if (blockers.length > 0)
    panels.push({
      id: 'blockers',
      label: `Blockers (${number(blockers.length + moreBlockers)})`,
      content: (
        <Section title="Needs a person">
          <InboxRows title="Largest blockers" root={root} items={blockers} />
          {moreBlockers > 0 && <Link href={`${root}/inbox`}>{number(moreBlockers)} more in the inbox</Link>}
        </Section>
      ),
    });
  if (waves.length > 1 || teams.length > 1)
    panels.push({
      id: 'groups',
      label: 'Waves and teams',
      content: (
        <Section title="Tables that have reached each stage">
          <Groups title="Waves" root={root} groups={waves} />
          <Groups title="Teams" root={root} groups={teams} />
        </Section>
      ),
    });
  if (databases.length > 0)
    panels.push({
      id: 'databases',
      label: 'Assessed databases',
      content: (
        <Section title={`${counted(assessed.tables, 'table')} assessed, ${bytes(assessed.bytes)}`}>
          <Rows
            title="Largest databases"
            heads={['Database', 'Connection', 'Tables', 'Held up', 'Size']}
            rows={databases.map(one => [
              one.database,
              one.connection,
              number(one.tables),
              number(one.heldUp),
              bytes(one.bytes),
            ])}
          />
        </Section>
      ),
    });
  return panels;
}
