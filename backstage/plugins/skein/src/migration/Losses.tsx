import { Text } from '@backstage/ui';
import { baseVersionOf, type MigrationDetail, type PolicyDetail } from '@skein/backstage-plugin-common';
import { useRead } from '../api/hooks';
import { useRights } from '../api/rights';
import { Ask } from '../lifecycle/Confirm';
import styles from '../parts/styles.module.css';

/** The buttons that accept the losses for which a table is paused. */
export function Losses({ detail: { row, problem } }: { detail: MigrationDetail }): JSX.Element | null {
  const rights = useRights();
  const kind = problem?.kind;
  const questions = typeof kind === 'object' && kind && 'losses' in kind ? kind.losses.questions : undefined;
  const policy = useRead<PolicyDetail>(questions && `/policies/${row.policy}`, { live: true }).value;
  if (!questions || !policy) return null;
  if (!rights.mayApply || !rights.may('resume', row.team)) return null;
  return (
    <div className={styles.wrap}>
      {questions.map(({ answer }) => (
        <Ask
          key={answer}
          verb={`Accept ${answer}`}
          path={`/policies/${row.policy}/accept`}
          body={{ answer, generation: baseVersionOf(policy) }}
          destructive
        >
          <Text as="p">
            {answer === 'unkeyedHashes'
              ? `All tables of policy ${row.policy} may be published with hashes that can be reversed by guessing.`
              : `All tables of policy ${row.policy} are published with this kind of loss. That data is gone once their sources are deleted.`}{' '}
            The answer becomes a new version of the policy, which may need an approval.
          </Text>
        </Ask>
      ))}
    </div>
  );
}
