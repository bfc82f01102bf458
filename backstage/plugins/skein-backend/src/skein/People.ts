import type {
  BackstageCredentials,
  LoggerService,
  PermissionsService,
  UserInfoService,
} from '@backstage/backend-plugin-api';
import { AuthorizeResult, type BasicPermission } from '@backstage/plugin-permission-common';
import { PORTAL_FORBIDDEN, SkeinError } from '@skein/backstage-plugin-common';
import { SignJWT } from 'jose';
import { type Call, Fleet } from './Fleet';
import type { Settings } from './settings';

/** Half of what a node accepts, so that clocks may differ in both directions. */
const ASSERTION_LIFE = '5m';

/** Calls Skein in one person's name. */
export type Caller = <T>(call: Call<T>) => Promise<T>;

type Services = { logger: LoggerService; permissions: PermissionsService; userInfo: UserInfoService };

/** The only place that signs: for a signed-in person whom the portal's permission policy allows. */
export class People {
  readonly #settings: Settings;
  readonly #services: Services;
  readonly #fleet: Fleet;

  constructor(settings: Settings, services: Services) {
    this.#settings = settings;
    this.#services = services;
    this.#fleet = new Fleet(settings, services.logger);
  }

  async caller(credentials: BackstageCredentials, permission: BasicPermission): Promise<Caller> {
    // This throws for the credentials of a service.
    const { userEntityRef, ownershipEntityRefs } = await this.#services.userInfo.getUserInfo(credentials);
    const [decision] = await this.#services.permissions.authorize([{ permission }], { credentials });
    if (decision.result !== AuthorizeResult.ALLOW) {
      throw new SkeinError({
        status: 403,
        code: PORTAL_FORBIDDEN,
        title: "the portal's permission policy",
        detail: `${userEntityRef} lacks the permission ${permission.name}`,
        next: "ask the portal's administrators for it",
      });
    }
    const assertion = await new SignJWT({ groups: ownershipEntityRefs })
      .setProtectedHeader({ alg: 'HS256' })
      .setIssuer(this.#settings.portal)
      .setAudience('skein')
      .setSubject(userEntityRef)
      .setExpirationTime(ASSERTION_LIFE)
      .sign(Buffer.from(this.#settings.signingSecret));
    return call => this.#fleet.call(assertion, call);
  }
}
