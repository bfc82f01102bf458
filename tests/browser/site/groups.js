// Which tables there are, and how each group of them comes into its phase and stays there.
//
// `bring(site, tables)` is called once the fleet runs. Policies have the names of their databases.
// Groups that block a slot or a connection for good come `last`, one after the other: they would keep others from their phases.

import { FULL } from '../size.js';
import { until } from './until.js';

const freely = { approval: { required: false } };

function numbered(word) {
  return (number) => `${word}_${String(number + 1).padStart(4, '0')}`;
}

const PODCASTS = ['episodes', 'shows', 'hosts', 'chapters', 'transcripts', 'downloads', 'sponsors', 'ratings'];

const MIGRATIONS = Number(process.env.SKEIN_TEST_MIGRATIONS ?? (FULL ? 1500 : 60));

/** A share of all migrations; an even number, as some groups are halved. */
function share(percent) {
  return Math.max(2, 2 * Math.round((MIGRATIONS * percent) / 200));
}

export const groups = [
  {
    // For whoever uses the console: no policy has them yet.
    database: 'podcasts',
    tables: PODCASTS.length,
    name: (number) => PODCASTS[number],
    bring: async () => {},
  },
  {
    database: 'songs',
    tables: share(20),
    name: numbered('songs'),
    async bring(site) {
      await site.apply('songs', 'team-playlists', 'songs', { ...freely, clean: [{ dropDuplicates: 'exact' }] }, { wave: '1' });
      await site.reach('songs', 'committed', this.tables);
    },
  },
  {
    database: 'radio',
    tables: share(4),
    name: numbered('station'),
    async bring(site) {
      await site.apply('radio', 'team-radio', 'radio', freely, { wave: '1' });
      await site.reach('radio', 'committed', this.tables);
      await site.act('rollback', await site.migrations('radio'), 'listeners saw old stations');
      await site.reach('radio', 'rolled_back', this.tables);
    },
  },
  {
    // They wait for a policy that nobody has applied.
    database: 'search',
    tables: share(18),
    name: numbered('queries'),
    async bring(site) {
      await site.apply('search', 'team-search', 'search', { ...freely, run: { after: ['identities'] } }, { wave: '2' });
      await site.reach('search', 'ready', this.tables);
    },
  },
  {
    database: 'ads',
    tables: share(22),
    name: numbered('impressions'),
    async bring(site) {
      const schema = { add: [{ name: 'consent', type: 'boolean' }], drop: ['owner'] };
      await site.apply('ads', 'team-ads', 'ads', { schema }, { wave: '3' });
      await site.reach('ads', 'approval', this.tables);
    },
  },
  {
    database: 'campaigns',
    tables: share(7),
    name: numbered('campaign'),
    async bring(site) {
      await site.apply('campaigns', 'team-ads', 'campaigns', {}, { wave: '3' });
      await site.reach('campaigns', 'approval', this.tables);
      await site.act('cancel', await site.migrations('campaigns'), 'the new advertising platform has them');
      await site.reach('campaigns', 'cancelled', this.tables);
    },
  },
  {
    database: 'lyrics',
    tables: share(5),
    name: numbered('lyrics'),
    async bring(site, tables) {
      tables.forEach((table) => site.spoil(table, 'damaged'));
      await site.apply('lyrics', 'team-catalogue', 'lyrics', freely, { wave: '2', tier: 'gold' });
      await site.reach('lyrics', 'quarantined', this.tables);
    },
  },
  {
    // Half of them are written to after they were planned, the others are stopped by a person.
    database: 'charts',
    tables: share(4),
    name: numbered('chart'),
    async bring(site, tables) {
      await site.apply('charts', 'team-catalogue', 'charts', {}, { wave: '2' });
      await site.reach('charts', 'approval', this.tables);
      const written = new Set(tables.slice(0, this.tables / 2).map(({ name }) => name));
      tables.filter(({ name }) => written.has(name)).forEach((table) => site.spoil(table, 'changed'));
      const migrations = await site.migrations('charts');
      await site.approve(migrations.filter(({ dataset }) => written.has(dataset)));
      await site.act('pause', migrations.filter(({ dataset }) => !written.has(dataset)), 'after the award show');
      await site.reach('charts', 'paused', this.tables);
    },
  },
  {
    // Their catalog is locked in the end: some are about to be published, the others about to be taken back.
    database: 'royalties',
    last: true,
    tables: 2,
    name: numbered('statement'),
    async bring(site) {
      await site.apply('royalties', 'team-finance', 'royalties', { target: 'vault', run: { attempts: 100 } }, { tier: 'gold' });
      await site.reach('royalties', 'approval', this.tables);
      const migrations = await site.migrations('royalties');
      const published = migrations.slice(0, this.tables / 2);
      await site.approve(published);
      await site.reach('royalties', 'committed', published.length);
      await site.lockVault();
      await site.approve(migrations.slice(published.length));
      await site.reach('royalties', 'commit', this.tables - published.length);
      await site.act('rollback', published, 'the auditors ask for the old tables');
      await site.reach('royalties', 'rolling_back', published.length);
    },
  },
  {
    // Their store does not answer any more once they are planned: neither a batch that reads the first ones, nor a validation that
    // lists the others.
    database: 'masters',
    last: true,
    tables: 2,
    cold: true,
    name: numbered('recording'),
    async bring(site, tables) {
      await site.apply('masters', 'team-catalogue', 'masters', { connection: 'cold' }, { tier: 'gold' });
      await site.reach('masters', 'approval', this.tables);
      const read = tables.slice(0, this.tables / 2).map(({ location }) => location);
      const listed = tables.slice(this.tables / 2).map(({ location }) => location);
      const below = (key, locations) => locations.some((location) => key.startsWith(location));
      site.store.hold((kind, key) => below(key, read) || (kind === 'list' && below(key, listed)));
      await site.approve(await site.migrations('masters'));
      await site.reach('masters', 'execution', read.length);
      await site.reach('masters', 'validation', listed.length);
    },
  },
  {
    // Their store answers now and then, so there is always something in preparation, and a queue behind it.
    database: 'archive',
    last: true,
    // More than are prepared at once.
    tables: Math.max(40, share(20)),
    cold: true,
    name: numbered('backup'),
    async bring(site, tables) {
      const locations = new Set(tables.map(({ location }) => location));
      site.store.slow((kind, key) => kind === 'list' && locations.has(key.replace(/\/$/, '')));
      await site.apply('archive', 'team-platform', 'archive', { connection: 'cold', run: { priority: 10 } }, { wave: '4' });
      await until('some are in preparation', async () => (await site.phases('archive')).preparation > 0);
    },
  },
];
