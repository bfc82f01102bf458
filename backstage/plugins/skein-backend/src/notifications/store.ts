import type { DatabaseService } from '@backstage/backend-plugin-api';

const TABLE = 'notifier';

/** What the notifier must know after a restart, and on another instance of the backend. Keys are `PHASE/POLICY`. */
export type Progress = {
  /** The last event that was read. */
  after?: number;
  pending: string[];
  sentAt: Record<string, number>;
};

export type Store = { load(): Promise<Progress>; save(progress: Progress): Promise<void> };

export async function openStore(database: DatabaseService): Promise<Store> {
  const knex = await database.getClient();
  if (!database.migrations?.skip) {
    await knex.migrate.latest({
      migrationSource: {
        getMigrations: async () => ['create-notifier'],
        getMigrationName: String,
        getMigration: async () => ({
          up: db =>
            db.schema.createTable(TABLE, table => {
              table.integer('id').primary();
              table.text('progress', 'longtext').notNullable();
            }),
          down: db => db.schema.dropTable(TABLE),
        }),
      },
    });
  }
  return {
    async load() {
      const row = await knex(TABLE).first('progress');
      return row ? JSON.parse(row.progress) : { pending: [], sentAt: {} };
    },
    async save(progress) {
      await knex(TABLE)
        .insert({ id: 1, progress: JSON.stringify(progress) })
        .onConflict('id')
        .merge();
    },
  };
}
