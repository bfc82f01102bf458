// The packages that `run` installed, which lie outside of the clone.
import { createRequire } from 'node:module';
import { readFileSync } from 'node:fs';
import { pathToFileURL } from 'node:url';

const require = createRequire(`${process.env.SKEIN_TEST_PACKAGES}/`);

export const { chromium } = require('playwright-core');
export const { SMTPServer } = require('smtp-server');
/** The class of the OpenID Connect provider, which is an ES module. */
export const loadProvider = async () => (await import(pathToFileURL(require.resolve('oidc-provider')))).default;
/** The text of axe, to be run within a page. */
export const axe = readFileSync(require.resolve('axe-core/axe.min.js'), 'utf8');
