// Pending versions of policies. Every page and dialog that can approve one shows its whole difference.
import { Text } from '@backstage/ui';
import { counted, type PendingVersion, type PlanDiff, withQuery } from '@skein/backstage-plugin-common';
import { type Loaded, useRead } from '../api/hooks';
import { withNames } from '../parts/format';
import { Await } from '../parts/problems';
import { DiffLines, TableNames } from './Diff';

/** Enable it once the plans are loaded, so that no plan on the screen belongs to a newer version than the one shown. */
export function usePendingVersions(isEnabled: boolean, policy?: string): Loaded<PendingVersion[]> {
  const loaded = useRead<PendingVersion[]>(isEnabled ? withQuery('/approvals/versions', { policy }) : undefined);
  // A node of an earlier release has neither the route nor pending versions.
  return loaded.problem?.status === 404 ? { value: [] } : loaded;
}

export function ChangedKeys({ diff: { lines } }: { diff: PlanDiff }): JSX.Element {
  if (lines.length === 0) return <Text as="p">The document is unchanged.</Text>;
  return <DiffLines label="Changes to the policy" lines={lines} />;
}

export function Version({ version }: { version: PendingVersion }): JSX.Element {
  const { policy, generation, replaces, authors, given, wanted, diff, tables, planning } = version;
  return (
    <>
      <Text as="p">
        <strong>
          Version {generation} of {policy}
        </strong>{' '}
        by {authors.map(withNames).join(', ')} has {given.length} of {counted(wanted, 'approval')}
        {given.length > 0 && ` (${given.map(({ by }) => withNames(by)).join(', ')})`}. It differs from version{' '}
        {replaces}, which is in force:
      </Text>
      <ChangedKeys diff={diff} />
      {tables.length > 0 && (
        <>
          <Text as="p">It changes the rules of {counted(tables.length, 'published table')}:</Text>
          <TableNames names={tables} />
        </>
      )}
      {planning > 0 && (
        <Text as="p">{counted(planning, 'plan is', 'plans are')} still being made, and will need an approval too.</Text>
      )}
    </>
  );
}

/** The version under which a waiting plan was made. */
export function VersionOfPlan({ policy }: { policy: string }): JSX.Element {
  return (
    <Await loaded={usePendingVersions(true, policy)}>{([version]) => version && <Version version={version} />}</Await>
  );
}
