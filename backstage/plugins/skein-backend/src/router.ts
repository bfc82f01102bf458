import type { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import type { HttpAuthService } from '@backstage/backend-plugin-api';
import { InputError } from '@backstage/errors';
import type { BasicPermission } from '@backstage/plugin-permission-common';
import {
  skeinApplyPermission,
  skeinApprovePermission,
  SkeinError,
  skeinOperatePermission,
  skeinReadPermission,
} from '@skein/backstage-plugin-common';
import express, { type NextFunction, type Request, type Response } from 'express';
import Router from 'express-promise-router';
import { decide } from './skein/decisions';
import type { Caller, People } from './skein/People';
import { applyPolicy, planPolicy } from './skein/policies';

/** Room for an action on 10,000 migrations. */
const MAX_BODY = '4mb';

/** A browser reaches only the routes of Skein that this file names. */
const FORWARDED: { method: 'get' | 'post'; path: RegExp; permission: BasicPermission; slow?: boolean }[] = [
  {
    method: 'get',
    path: /^\/(whoami|status|programme|inbox|approvals|approvals\/versions|migrations|migrations\/facets)$/,
    permission: skeinReadPermission,
  },
  { method: 'get', path: /^\/migrations\/[\da-f-]+(\/approval|\/logs)?$/, permission: skeinReadPermission },
  {
    method: 'get',
    path: /^\/migrations\/[\da-f-]+\/(plan|preview|report|difference|rounds|verification|retirement|anomalies|consumers|usage|readiness)$/,
    permission: skeinReadPermission,
    slow: true,
  },
  { method: 'get', path: /^\/connections(\/[\w-]+\/tables)?$/, permission: skeinApplyPermission, slow: true },
  { method: 'post', path: /^\/connections\/[\w-]+\/assessment$/, permission: skeinApplyPermission, slow: true },
  { method: 'post', path: /^\/actions\/preview$/, permission: skeinReadPermission },
  {
    method: 'post',
    path: /^\/(actions|sync|late|follow|unfollow|verify|retire|detach)$/,
    permission: skeinOperatePermission,
  },
  { method: 'get', path: /^\/(fleet\/bottleneck|cutovers\/\d+)$/, permission: skeinReadPermission, slow: true },
  {
    method: 'post',
    path: /^\/(cutovers|revert|migrations\/[\da-f-]+\/(rollback|anomalies))$/,
    permission: skeinOperatePermission,
    slow: true,
  },
  { method: 'get', path: /^\/(policies(\/[\w-]+)?|proposals(\/\d+)?)$/, permission: skeinReadPermission, slow: true },
  { method: 'get', path: /^\/policies\/[\w-]+\/repositories$/, permission: skeinReadPermission },
  { method: 'post', path: /^\/policies\/[\w-]+\/answers$/, permission: skeinOperatePermission },
  { method: 'post', path: /^\/policies\/[\w-]+\/accept$/, permission: skeinApplyPermission, slow: true },
  { method: 'post', path: /^\/proposals(\/\d+\/(accept|dismiss))?$/, permission: skeinApplyPermission, slow: true },
];

/** Reads that can be larger than the portal's memory, and are passed on as they arrive. */
const STREAMED: { path: RegExp; type: string }[] = [
  { path: /^\/reports$/, type: 'application/json' },
  { path: /^\/reports\.csv$/, type: 'text/csv' },
  { path: /^\/(policies\/[\w-]+|migrations\/[\da-f-]+)\/bundle$/, type: 'application/gzip' },
];

export function createRouter(people: People, httpAuth: HttpAuthService): express.Router {
  const router = Router();
  router.use(express.json({ limit: MAX_BODY }));
  const caller = async (request: Request, permission: BasicPermission): Promise<Caller> =>
    people.caller(await httpAuth.credentials(request, { allow: ['user'] }), permission);

  for (const { method, path, permission, slow } of FORWARDED) {
    router[method](path, async (request, response) => {
      const call = await caller(request, permission);
      const { search } = new URL(request.url, 'http://portal');
      const body = method === 'post' ? JSON.stringify(request.body) : undefined;
      response.set('cache-control', 'no-store').json(await call({ path: `/v1${request.path}${search}`, body, slow }));
    });
  }
  for (const { path, type } of STREAMED) {
    router.get(path, async (request, response) => {
      const call = await caller(request, skeinReadPermission);
      const { search } = new URL(request.url, 'http://portal');
      // Piped outside of the call, which would otherwise append a second node's answer to half of the first one's.
      const body = await call<Readable>({
        path: `/v1${request.path}${search}`,
        slow: true,
        read: async stream => stream,
      });
      await pipeline(body, response.set('cache-control', 'no-store').type(type));
    });
  }
  router.post(/^\/cutovers\/\d+\/decision$/, async (request, response) => {
    const permission = text(request, 'decision') === 'approve' ? skeinApprovePermission : skeinOperatePermission;
    const call = await caller(request, permission);
    response.json(await call({ path: `/v1${request.path}`, body: JSON.stringify(request.body) }));
  });
  router.post('/decisions', async (request, response) => {
    response.json(await decide(await caller(request, skeinApprovePermission), request.body));
  });
  router.post('/plan', async (request, response) => {
    response.json(await planPolicy(await caller(request, skeinApplyPermission), text(request, 'policy')));
  });
  router.post('/preview', async (request, response) => {
    const call = await caller(request, skeinApplyPermission);
    const { search } = new URL(request.url, 'http://portal');
    response.json(await call({ path: `/v1/preview${search}`, body: text(request, 'policy'), slow: true }));
  });
  router.post('/policies', async (request, response) => {
    const call = await caller(request, skeinApplyPermission);
    const baseVersion = Number(request.body.baseVersion ?? 0);
    response.json(await applyPolicy(call, text(request, 'policy'), { reason: text(request, 'reason'), baseVersion }));
  });

  router.use((error: Error, _request: Request, response: Response, next: NextFunction) => {
    if (!(error instanceof SkeinError)) return next(error);
    // A 401 of Skein means that the portal is misconfigured, and not that the person must sign in again.
    return response.status(error.problem.status === 401 ? 502 : error.problem.status).json(error.problem);
  });
  return router;
}

function text(request: Request, key: string): string {
  const value: unknown = request.body[key] ?? '';
  if (typeof value !== 'string') throw new InputError(`${key} is of the type ${typeof value}; expected a string`);
  return value;
}
