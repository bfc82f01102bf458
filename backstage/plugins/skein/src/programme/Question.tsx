import { Text } from '@backstage/ui';
import type { InboxQuestion } from '@skein/backstage-plugin-common';
import { useRights } from '../api/rights';
import { Ask } from '../lifecycle/Confirm';
import { Detail, Prose } from '../parts/layout';
import styles from '../parts/styles.module.css';

type Props = InboxQuestion & { policy: string; team: string };

/** A question about code, with a button for each choice. */
export function Question({ policy, team, repository, question }: Props): JSX.Element {
  const mayAnswer = useRights().may('resume', team);
  const description = (
    <Text as="p">
      <code>{`${question.file}:${question.line}`}</code>: <Prose>{question.why}</Prose>
    </Text>
  );
  return (
    <>
      {description}
      {question.choices.length === 0 && <Detail>Only a commit to the pull request can settle this.</Detail>}
      {mayAnswer && (
        <div className={styles.wrap}>
          {question.choices.map(({ label, line }, choice) => (
            // The lists are live, and an open dialog must not turn into the answer to another question.
            <Ask
              key={`${policy} ${repository} ${question.id} ${line}`}
              verb={label}
              path={`/policies/${encodeURIComponent(policy)}/answers`}
              body={{ repository, question: question.id, choice }}
            >
              {description}
              <Text as="p">Skein records the answer, and scans {repository} again.</Text>
            </Ask>
          ))}
        </div>
      )}
    </>
  );
}
