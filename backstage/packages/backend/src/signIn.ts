import { createBackendModule } from '@backstage/backend-plugin-api';
import {
  authProvidersExtensionPoint,
  createProxyAuthenticator,
  createProxyAuthProviderFactory,
} from '@backstage/plugin-auth-node';

/** For trying only: it believes the name that the browser sends. The app listens on loopback alone. */
export const signInModule = createBackendModule({
  pluginId: 'auth',
  moduleId: 'example',
  register(env) {
    env.registerInit({
      deps: { providers: authProvidersExtensionPoint },
      async init({ providers }) {
        providers.registerProvider({
          providerId: 'example',
          factory: createProxyAuthProviderFactory<string>({
            authenticator: createProxyAuthenticator({
              defaultProfileTransform: async (displayName: string) => ({ profile: { displayName } }),
              initialize: () => undefined,
              authenticate: async ({ req }) => ({ result: req.header('x-person') ?? '' }),
            }),
            signInResolver: ({ result: name }, context) => context.signInWithCatalogUser({ entityRef: { name } }),
          }),
        });
      },
    });
  },
});
