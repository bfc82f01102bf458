// All tests of the console in a browser, one after the other on one site.
import { after, before, describe } from 'node:test';

import { closeBrowser, openBrowser } from './console/browser.js';
import { Site } from './site/site.js';
import { failover } from './failover.js';
import { pages } from './pages.js';
import { returnKey } from './return_key.js';
import { rights } from './rights.js';
import { payloads } from './payloads.js';
import { everyDay } from './stories/every_day.js';
import { glance } from './stories/glance.js';
import { roundTrip } from './stories/round_trip.js';

describe('the console in a browser', () => {
  const site = new Site();
  const close = () => Promise.all([closeBrowser(), site.close()]);
  before(async () => {
    try {
      await Promise.all([site.open(), openBrowser()]);
    } catch (error) {
      // `after` is not called then.
      await close();
      throw error;
    }
    console.log(`screenshots: ${process.env.SKEIN_TEST_SCREENSHOTS}`);
  });
  after(close);
  // The first: its owner has no policy yet.
  everyDay(site);
  glance(site);
  roundTrip(site);
  rights(site);
  payloads(site);
  returnKey(site);
  pages(site);
  // The last: a node is missing then.
  failover(site);
});
