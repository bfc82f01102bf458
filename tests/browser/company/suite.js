// The tests with a company's own services, on a small fleet of their own.
import { after, before, describe } from 'node:test';

import { Company } from './company.js';
import { messages } from './messages.js';
import { signIn } from './sign_in.js';
import { closeBrowser, openBrowser } from '../console/browser.js';

describe("Skein with a company's services", () => {
  const company = new Company();
  const close = () => Promise.all([closeBrowser(), company.close()]);
  before(async () => {
    try {
      await openBrowser();
      await company.open();
    } catch (error) {
      // `after` is not called then.
      await close();
      throw error;
    }
  });
  after(close);
  signIn(company);
  messages(company);
});
