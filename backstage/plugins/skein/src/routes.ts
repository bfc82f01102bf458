import { createRouteRef } from '@backstage/core-plugin-api';

/** Both frontend systems accept this kind of reference. */
export const rootRouteRef = createRouteRef({ id: 'skein' });
