import { isDeepStrictEqual } from 'node:util';
import type { SchedulerServiceTaskRunner } from '@backstage/backend-plugin-api';
import type { DeferredEntity, EntityProvider, EntityProviderConnection } from '@backstage/plugin-catalog-node';
import type { MigrationRow, PolicyRow } from '@skein/backstage-plugin-common';
import { changesSince } from '../skein/events';
import type { Fleet } from '../skein/Fleet';
import type { Datasets } from './datasets';
import { LOCATION, type MigrationEntity, type Site, toEntity } from './entity';

const DATASETS_FRESH_MILLIS = 30_000;
/** Everything is compared this often, in case somebody deleted an entity. */
const FULL_SYNC_MILLIS = 30 * 60_000;

type Options = { fleet: Fleet; site: Site; findDatasets: () => Promise<Datasets>; runner: SchedulerServiceTaskRunner };
type Entities = Map<string, MigrationEntity>;

/** Follows Skein's events, and sends the catalog what has changed. A failed read changes nothing. */
export class MigrationProvider implements EntityProvider {
  readonly #options: Options;
  /** What the catalog has, by the migration's id. */
  #sent: Entities = new Map();
  #after: number | undefined;
  #fullSyncAt = 0;
  #datasets: Datasets = new Map();
  #datasetsAt = 0;

  constructor(options: Options) {
    this.#options = options;
  }

  getProviderName(): string {
    return 'skein';
  }

  async connect(connection: EntityProviderConnection): Promise<void> {
    await this.#options.runner.run({ id: 'skein-migrations', fn: () => this.#sync(connection) });
  }

  async #sync(connection: EntityProviderConnection): Promise<void> {
    // Events are read before migrations, so a change in between is seen again and never missed.
    const { events, next, complete } = await changesSince(this.#options.fleet, this.#after);
    await this.#refreshDatasets();
    if (!complete || Date.now() - this.#fullSyncAt > FULL_SYNC_MILLIS) {
      const entities = await this.#read(null);
      await connection.applyMutation({ type: 'full', entities: [...entities.values()].map(deferred) });
      this.#sent = entities;
      this.#fullSyncAt = Date.now();
    } else {
      const changes = events.filter(
        ({ kind, migrations }) =>
          !kind.startsWith('batch_') ||
          migrations.some(({ id, phase }) => this.#sent.get(id)?.spec.lifecycle !== phase),
      );
      const policies = new Set(changes.map(({ policy }) => policy));
      for (const policy of policies.has(null) ? [null] : policies) await this.#syncPolicy(connection, policy);
    }
    this.#after = next;
  }

  /** `null` stands for all policies. */
  async #syncPolicy(connection: EntityProviderConnection, policy: string | null): Promise<void> {
    const entities = await this.#read(policy);
    const added = [...entities].filter(([id, entity]) => !isDeepStrictEqual(this.#sent.get(id), entity));
    const removed = [...this.#sent].filter(
      ([id, { spec }]) => (policy === null || spec.policy === policy) && !entities.has(id),
    );
    if (added.length + removed.length === 0) return;
    await connection.applyMutation({
      type: 'delta',
      added: added.map(([, entity]) => deferred(entity)),
      removed: removed.map(([, entity]) => deferred(entity)),
    });
    added.forEach(([id, entity]) => this.#sent.set(id, entity));
    removed.forEach(([id]) => this.#sent.delete(id));
  }

  async #read(policy: string | null): Promise<Entities> {
    const { fleet, site } = this.#options;
    const rows = await fleet.readAll<MigrationRow>('/v1/migrations', { policy });
    const policies = await fleet.readAll<PolicyRow>('/v1/policies', { text: policy });
    const labels = new Map(policies.map(one => [one.name, one.labels]));
    return new Map(rows.map(row => [row.id, toEntity(row, labels.get(row.policy) ?? {}, site, this.#datasets)]));
  }

  async #refreshDatasets(): Promise<void> {
    if (Date.now() - this.#datasetsAt < DATASETS_FRESH_MILLIS) return;
    const datasets = await this.#options.findDatasets();
    if (!isDeepStrictEqual(datasets, this.#datasets)) this.#fullSyncAt = 0;
    this.#datasets = datasets;
    this.#datasetsAt = Date.now();
  }
}

function deferred(entity: MigrationEntity): DeferredEntity {
  return { entity, locationKey: LOCATION };
}
