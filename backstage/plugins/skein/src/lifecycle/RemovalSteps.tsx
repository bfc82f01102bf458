import { Text } from '@backstage/ui';
import type { Retirement } from '@skein/backstage-plugin-common';
import { Code } from '../parts/layout';

type StepProps = { title: string; advice: string[]; sql: string[]; shell: string[] };

const SET_ASIDE = 'This step deletes nothing. It shows whether a job that Skein cannot see still needs the old data.';
const DELETE = [
  'This step cannot be undone. Wait until every job, also a monthly one, has run without the old data.',
  'Then load this page again, to repeat its checks.',
];

function Statements({ where, lines }: { where: string; lines: string[] }): JSX.Element | null {
  if (lines.length === 0) return null;
  return (
    <>
      <Text as="p" color="secondary">
        {where}
      </Text>
      <Code>{lines.join('\n')}</Code>
    </>
  );
}

function Step({ title, advice, sql, shell }: StepProps): JSX.Element | null {
  if (advice.length + sql.length + shell.length === 0) return null;
  return (
    <section aria-label={title}>
      <Text as="p" weight="bold">
        {title}
      </Text>
      {advice.map(sentence => (
        <Text as="p" key={sentence}>
          {sentence}
        </Text>
      ))}
      <Statements where="In Hive or Spark" lines={sql} />
      <Statements where="In a shell" lines={shell} />
    </section>
  );
}

/** How to set a retired source aside, bring it back, and delete it later. */
export function RemovalSteps({ source }: { source: Retirement }): JSX.Element {
  const { statements, setAsideLimits, withheld } = source;
  const linesOf = (step: 'setAside' | 'bringBack' | 'deleteLater') => ({
    sql: statements.filter(part => part.isSql).flatMap(part => part[step] ?? []),
    shell: statements.filter(part => !part.isSql).flatMap(part => part[step] ?? []),
  });
  const entryOnly = { sql: source.drop && !source.isDropped ? [source.drop] : [], shell: [] };
  const deletion = statements.length > 0 ? linesOf('deleteLater') : entryOnly;
  const canSetAside = statements.some(part => part.setAside);
  const canDelete = deletion.sql.length + deletion.shell.length > 0;
  return (
    <>
      {source.warning && (
        <Text as="p" weight="bold">
          {source.warning}
        </Text>
      )}
      <Step
        title="Step 1: set the old data aside"
        advice={canSetAside ? [SET_ASIDE, ...setAsideLimits] : setAsideLimits}
        {...linesOf('setAside')}
      />
      <Step title="To undo step 1: bring the old data back" advice={[]} {...linesOf('bringBack')} />
      {withheld.length > 0 ? (
        <Step title="Drop the old table's entry; its files stay" advice={[]} {...deletion} />
      ) : (
        <Step title="Step 2, later: delete the old data" advice={canDelete ? DELETE : []} {...deletion} />
      )}
    </>
  );
}
