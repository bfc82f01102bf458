// Pending versions of policies. Every page and dialog that can approve one shows its whole difference.
import { Text } from '@backstage/ui';
import { counted, type PendingVersion, type PlanDiff, withQuery } from '@skein/backstage-plugin-common';
import { type Loaded, useRead } from '../api/hooks';
import { withNames } from '../parts/format';
import { Await } from '../parts/problems';
import { DiffLines } from './Diff';

/** Enable it once the plans are loaded, so that no plan on the screen belongs to a newer version than the one shown. */
export function usePendingVersions(isEnabled: boolean, policy?: string): Loaded<PendingVersion[]> {
  return useRead<PendingVersion[]>(isEnabled ? withQuery('/approvals/versions', { policy }) : undefined);
}

/** Why the authors have applied a version. */
export function Reasons({ reasons = [] }: { reasons?: string[] }): JSX.Element {
  return (
    <>
      {reasons.map((reason, index) => (
        <Text as="p" key={index}>
          Reason of {withNames(reason)}
        </Text>
      ))}
    </>
  );
}

export function ChangedKeys({ diff: { lines } }: { diff: PlanDiff }): JSX.Element {
  if (lines.length === 0) return <Text as="p">The document is unchanged.</Text>;
  return <DiffLines label="Changes to the policy" lines={lines} />;
}

export function Version({ version }: { version: PendingVersion }): JSX.Element {
  const { policy, generation, replaces, authors, given, wanted, diff, effects } = version;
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
      <Reasons reasons={version.reasons} />
      {effects.map(({ effect, summary }) => (
        <Text as="p" key={effect}>
          {summary}.
        </Text>
      ))}
    </>
  );
}

/** The pending version under which a waiting plan was made. Only one that was applied with 0.6 has plans. */
export function VersionOfPlan({ policy }: { policy: string }): JSX.Element {
  return (
    <Await loaded={usePendingVersions(true, policy)}>{([version]) => version && <Version version={version} />}</Await>
  );
}
