// All tests in a browser, one after the other.
import { after, before, describe } from 'node:test';

import { Company } from './company/company.js';
import { messages } from './company/messages.js';
import { signIn } from './company/sign_in.js';
import { closeBrowser, openBrowser } from './console/browser.js';
import { Shop } from './site/shop.js';
import { Site } from './site/site.js';
import { failover } from './failover.js';
import { pages } from './pages.js';
import { returnKey } from './return_key.js';
import { rights } from './rights.js';
import { payloads } from './payloads.js';
import { anomalies } from './stories/anomalies.js';
import { audit } from './stories/audit.js';
import { editors } from './stories/editors.js';
import { everyDay } from './stories/every_day.js';
import { glance } from './stories/glance.js';
import { journey } from './stories/journey.js';
import { losses } from './stories/losses.js';
import { proposals } from './stories/proposals.js';
import { rejectedChange } from './stories/rejected_change.js';
import { roundTrip } from './stories/round_trip.js';

/** Runs the tests of one fleet. `parts` each declare some of them. */
function on(name, fleet, parts) {
  describe(name, () => {
    const close = () => Promise.all([closeBrowser(), fleet.close()]);
    before(async () => {
      try {
        await openBrowser();
        await fleet.open();
      } catch (error) {
        // `after` is not called then.
        await close();
        throw error;
      }
    });
    after(close);
    for (const part of parts) part(fleet);
  });
}

console.log(`screenshots: ${process.env.SKEIN_TEST_SCREENSHOTS}`);
// The owner of `everyDay` must have no policy yet, and `failover` leaves a node missing.
on('the console in a browser', new Site(), [everyDay, glance, roundTrip, rights, payloads, returnKey, pages, proposals, anomalies, losses, rejectedChange, failover]);
on('the audit log', new Shop(), [audit]);
on("Skein with a company's services", new Company(), [signIn, messages]);
on('a policy with several editors', new Shop(), [editors]);
on('the whole life of a policy', new Shop(), [journey]);
