import { createBackend } from '@backstage/backend-defaults';
import { policyModule } from './policy';
import { signInModule } from './signIn';

const backend = createBackend();
backend.add(import('@backstage/plugin-app-backend'));
backend.add(import('@backstage/plugin-auth-backend'));
backend.add(import('@backstage/plugin-catalog-backend'));
backend.add(import('@backstage/plugin-catalog-backend-module-logs'));
backend.add(import('@backstage/plugin-catalog-backend-module-scaffolder-entity-model'));
backend.add(import('@backstage/plugin-notifications-backend'));
backend.add(import('@backstage/plugin-permission-backend'));
backend.add(import('@backstage/plugin-scaffolder-backend'));
backend.add(import('@backstage/plugin-signals-backend'));
backend.add(signInModule);
backend.add(policyModule);

backend.add(import('@skein/backstage-plugin-backend'));
backend.add(import('@skein/backstage-plugin-backend/catalog'));
backend.add(import('@skein/backstage-plugin-backend/scaffolder'));
backend.start();
