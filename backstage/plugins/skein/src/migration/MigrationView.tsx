import { Card, CardBody, Tab, TabList, TabPanel, Tabs } from '@backstage/ui';
import type { MigrationDetail, MigrationRow } from '@skein/backstage-plugin-common';
import { CutoverTab } from '../lifecycle/CutoverTab';
import { Comparison, Verification } from '../lifecycle/Verification';
import { Section, Stack } from '../parts/layout';
import { Anomalies } from './Anomalies';
import { Consumers } from './Consumers';
import { Evidence } from './Evidence';
import { HistoryTab } from './HistoryTab';
import { PlanTab } from './PlanTab';
import { Status } from './Status';
import { Usage } from './Usage';

function firstTab(row: MigrationRow, hasRounds: boolean): string {
  if (row.condition === 'approval') return 'Plan';
  if (row.problem === 'ANOMALY' || row.follow?.verified?.result === 'differs') return 'Evidence';
  if (hasRounds && row.follow?.cutover) return 'Cut-over';
  return row.phase === 'committed' || (row.compares && row.batchesDone > 0) ? 'Evidence' : 'Plan';
}

export function MigrationView({ detail }: { detail: MigrationDetail }): JSX.Element {
  const { row } = detail;
  const hasRounds = Boolean(row.follow || row.phase === 'committed');
  // A key makes a tab read its document again when that has changed.
  const tabs = {
    Plan: <PlanTab key={`${row.plan} ${row.problem}`} detail={detail} />,
    Evidence: row.compares ? (
      <Comparison row={row} />
    ) : (
      <>
        <Anomalies row={row} />
        {hasRounds && <Verification detail={detail} />}
        <Evidence key={`${row.run} ${row.phase}`} id={row.id} />
      </>
    ),
    ...(!row.compares && {
      'Cut-over': (
        <>
          {hasRounds && <CutoverTab detail={detail} />}
          <Consumers row={row} />
          <Usage id={row.id} />
        </>
      ),
    }),
    History: <HistoryTab detail={detail} hasRounds={hasRounds} />,
  };
  return (
    <>
      <Section title="Status">
        <Status detail={detail} />
      </Section>
      <Card data-skein>
        <CardBody>
          <Tabs key={row.follow?.cutover?.[0]} defaultSelectedKey={firstTab(row, hasRounds)}>
            <TabList aria-label="Details">
              {Object.keys(tabs).map(name => (
                <Tab key={name} id={name}>
                  {name}
                </Tab>
              ))}
            </TabList>
            {Object.entries(tabs).map(([name, content]) => (
              <TabPanel key={name} id={name}>
                <Stack>{content}</Stack>
              </TabPanel>
            ))}
          </Tabs>
        </CardBody>
      </Card>
    </>
  );
}
