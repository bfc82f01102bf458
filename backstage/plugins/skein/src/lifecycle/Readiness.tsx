import { Alert, Text } from '@backstage/ui';
import { RiErrorWarningFill, RiQuestionLine } from '@remixicon/react';
import { counted, type ReadinessItem } from '@skein/backstage-plugin-common';
import { useRead } from '../api/hooks';
import { Code, Disclosure, Prose, Rows } from '../parts/layout';
import { Await } from '../parts/problems';
import styles from '../parts/styles.module.css';

export function TableReadiness({ id }: { id: string }): JSX.Element {
  const loaded = useRead<ReadinessItem[]>(`/migrations/${id}/readiness`, { live: true });
  return <Await loaded={loaded}>{items => <Readiness items={items} />}</Await>;
}

/** The items that block a cut-over come first. */
export function Readiness({ items }: { items: ReadinessItem[] }): JSX.Element | null {
  if (items.length === 0) return null;
  const met = items.filter(({ state }) => state === 'met');
  const open = items
    .filter(({ state }) => state !== 'met')
    .sort((left, right) => Number(right.isRequired) - Number(left.isRequired));
  const statements = open.flatMap(item => item.statements ?? []);
  return (
    <>
      <Rows
        title="Open before the cut-over"
        heads={['Item', 'State', 'What to do']}
        rows={open.map(item => [item.name, <State item={item} />, <Prose>{item.cure}</Prose>])}
      />
      {statements.length > 0 && <Code>{statements.join('\n\n')}</Code>}
      {met.length > 0 && (
        <Disclosure title={`${counted(met.length, 'item is', 'items are')} met`}>
          <Text as="p">{met.map(({ name }) => name).join(', ')}</Text>
        </Disclosure>
      )}
    </>
  );
}

function State({ item: { state, isRequired } }: { item: ReadinessItem }): JSX.Element {
  const Icon = state === 'open' ? RiErrorWarningFill : RiQuestionLine;
  return (
    <span className={`${styles.phase} ${isRequired ? styles.failed : styles.attention}`}>
      <Icon size={16} aria-hidden />
      {state}, {isRequired ? 'required' : 'optional'}
    </span>
  );
}

export function DueBeforeCopy({ id }: { id: string }): JSX.Element {
  const loaded = useRead<ReadinessItem[]>(`/migrations/${id}/readiness`);
  return <Await loaded={loaded}>{items => <TimestampAdvice items={items} />}</Await>;
}

/** The only item that a plan shows, because curing it later means copying the table again. */
export function TimestampAdvice({ items }: { items: ReadinessItem[] }): JSX.Element | null {
  const item = items.find(({ key, state }) => key === 'timestamps' && state !== 'met');
  if (!item) return null;
  return <Alert icon status="warning" title="Before the first copy" description={<Prose>{item.cure}</Prose>} />;
}
