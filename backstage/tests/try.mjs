// Runs the example app until Ctrl-C.
import { once } from 'node:events';
import { Portal } from './portal.mjs';

const portal = new Portal();
try {
  console.log('Starting three nodes with migrations in all phases, and the portal.');
  await portal.open();
  console.log(`Open ${portal.address}/migrations. The backend's log is ${portal.logFile}. Ctrl-C ends it.`);
  await Promise.race([once(process, 'SIGINT'), once(process, 'SIGTERM')]);
} finally {
  await portal.close();
}
