// One notification for each policy and phase, with the present count. A newer one replaces it.
import type { NotificationSendOptions, NotificationService } from '@backstage/plugin-notifications-node';
import {
  counted,
  type GroupRule,
  type MigrationRow,
  type PolicyDetail,
  type PolicyRow,
  type Role,
  withQuery,
} from '@skein/backstage-plugin-common';
import { changesSince } from '../skein/events';
import type { Fleet } from '../skein/Fleet';
import { groupsWithRole, readRules } from '../skein/groups';
import type { Settings } from '../skein/settings';
import type { Store } from './store';

/** A policy that publishes a table every second must not notify every second. */
const QUIET_MILLIS = 5 * 60_000;
const EVENT_KINDS = 'policy_applied,planned,refused,batch_failed,work_failed,differs,committed';
/** Takes the place of the phase in the key of a pending version. */
const VERSION = 'version';

type Topic = { role: Role; severity: 'low' | 'normal' | 'high'; title: (count: number) => string; description: string };

const TOPICS: Record<string, Topic> = {
  approval: {
    role: 'approver',
    severity: 'normal',
    title: count => `${counted(count, 'plan waits', 'plans wait')} for you`,
    description: 'No data moves until a plan is approved.',
  },
  paused: {
    role: 'operator',
    severity: 'high',
    title: count => `${counted(count, 'migration')} paused for a difference`,
    description: 'Skein found a difference, and publishes nothing until you retry.',
  },
  quarantined: {
    role: 'operator',
    severity: 'high',
    title: count => `${counted(count, 'migration')} failed`,
    description: 'Each migration shows its cause, and what to do.',
  },
  committed: {
    role: 'operator',
    severity: 'low',
    title: count => `${counted(count, 'table')} published`,
    description: 'Each migration shows its evidence, and how to read the new table.',
  },
};

export async function notify(
  fleet: Fleet,
  settings: Settings,
  store: Store,
  service: NotificationService,
): Promise<void> {
  const progress = await store.load();
  const { events, next, complete } = await changesSince(fleet, progress.after, EVENT_KINDS);
  const pending = new Set(progress.pending);
  for (const { kind, policy, migrations } of events) {
    if (kind === 'policy_applied') {
      if (policy) pending.add(`${VERSION}/${policy}`);
      continue;
    }
    for (const { phase } of migrations) if (policy && phase in TOPICS) pending.add(`${phase}/${policy}`);
  }
  // Where events are missing, everything that waits for a person is told again.
  for (const { name } of complete ? [] : await fleet.readAll<PolicyRow>('/v1/policies')) {
    for (const phase of [VERSION, 'approval', 'paused', 'quarantined']) pending.add(`${phase}/${name}`);
  }

  const sentAt = Object.fromEntries(Object.entries(progress.sentAt).filter(([, at]) => Date.now() - at < QUIET_MILLIS));
  const due = [...pending].filter(key => !(key in sentAt));
  const failures: unknown[] = [];
  const rules = due.length > 0 ? await readRules(fleet, settings.portal) : [];
  for (const key of due) {
    try {
      const notification = await notificationOf(fleet, settings, rules, key);
      if (notification) {
        await service.send(notification);
        sentAt[key] = Date.now();
      }
      pending.delete(key);
    } catch (error) {
      failures.push(error);
    }
  }
  await store.save({ after: next, pending: [...pending], sentAt });
  if (failures.length > 0) {
    throw new Error(
      `${counted(failures.length, 'notification')} will be retried: ${failures[0]}. If the portal has no notifications plugin, set skein.notifications to false.`,
    );
  }
}

async function versionNotification(
  fleet: Fleet,
  settings: Settings,
  rules: GroupRule[],
  policy: string,
): Promise<NotificationSendOptions | undefined> {
  const name = encodeURIComponent(policy);
  const { pending } = await fleet.read<PolicyDetail>(`/v1/policies/${name}`);
  if (!pending) return undefined;
  const entityRef = groupsWithRole(rules, pending.team, 'approver');
  if (entityRef.length === 0) return undefined;
  return {
    recipients: { type: 'entity', entityRef },
    payload: {
      title: `A new version waits for you: ${policy}`,
      description: `Version ${pending.replaces} stays in force until the new one is approved.`,
      severity: 'normal',
      link: `${settings.pagePath}/approvals/${name}`,
      topic: 'approval',
      scope: `${VERSION}/${policy}`,
    },
  };
}

async function notificationOf(
  fleet: Fleet,
  settings: Settings,
  rules: GroupRule[],
  key: string,
): Promise<NotificationSendOptions | undefined> {
  const [phase, policy] = key.split('/');
  if (phase === VERSION) return versionNotification(fleet, settings, rules, policy);
  const { role, severity, title, description } = TOPICS[phase];
  const all = await fleet.readAll<MigrationRow>('/v1/migrations', { policy, phase });
  const rows = all.filter(({ problem }) => problem !== 'BY_REQUEST');
  const teams = new Set(rows.flatMap(row => row.awaitedTeams ?? [row.team]));
  const entityRef = [...new Set([...teams].flatMap(team => groupsWithRole(rules, team, role)))];
  if (entityRef.length === 0) return undefined;
  const link = withQuery(settings.pagePath, { policy, phase });
  return {
    recipients: { type: 'entity', entityRef },
    payload: { title: `${title(rows.length)}: ${policy}`, description, severity, link, topic: phase, scope: key },
  };
}
