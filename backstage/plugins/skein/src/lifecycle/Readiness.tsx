import type { ReadinessItem } from '@skein/backstage-plugin-common';
import { useRead } from '../api/hooks';
import { Rows } from '../parts/layout';
import { Await } from '../parts/problems';

export function TableReadiness({ id }: { id: string }): JSX.Element {
  const loaded = useRead<ReadinessItem[]>(`/migrations/${id}/readiness`, { live: true });
  return <Await loaded={loaded}>{items => <Readiness items={items} />}</Await>;
}

/** A node of an earlier release sends no `items`. */
export function Readiness({ items }: { items?: ReadinessItem[] }): JSX.Element | null {
  if (!items?.length) return null;
  return (
    <Rows
      title="Ready to cut over?"
      heads={['Item', 'State', 'Cure']}
      rows={items.map(({ name, isRequired, state, cure }) => [isRequired ? `${name} (required)` : name, state, cure])}
    />
  );
}
