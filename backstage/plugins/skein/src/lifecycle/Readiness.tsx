import type { ReadinessItem } from '@skein/backstage-plugin-common';
import { Rows } from '../parts/layout';

/** A node of an earlier release sends no `items`. */
export function Readiness({ items }: { items?: ReadinessItem[] }): JSX.Element | null {
  if (!items?.length) return null;
  return (
    <Rows
      title="Ready to cut over?"
      heads={['Item', 'State', 'Cure']}
      rows={items.map(({ name, state, cure }) => [name, state, cure])}
    />
  );
}
