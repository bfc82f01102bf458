import type { EventPage } from '@skein/backstage-plugin-common';
import type { Fleet } from './Fleet';

const PAGE_SIZE = 1000;

export type Changes = {
  events: EventPage['events'];
  /** Where the next call goes on. */
  next: number;
  /** False where events are missing: at the first call, after a long outage, or with a fleet that was founded anew. */
  complete: boolean;
};

export async function changesSince(fleet: Fleet, after: number | undefined, kind?: string): Promise<Changes> {
  const { next: newest } = await fleet.read<EventPage>('/v1/events', { limit: 1 });
  if (after === undefined || after > newest) return { events: [], next: newest, complete: false };
  const changes: Changes = { events: [], next: after, complete: true };
  while (changes.next < newest) {
    const page = await fleet.read<EventPage>('/v1/events', { after: changes.next, kind, limit: PAGE_SIZE });
    changes.events.push(...page.events);
    changes.complete &&= !page.gap;
    changes.next = page.next;
    if (page.events.length < PAGE_SIZE) break;
  }
  return changes;
}
