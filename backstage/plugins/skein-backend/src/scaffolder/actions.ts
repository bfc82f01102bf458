import { InputError } from '@backstage/errors';
import { createTemplateAction, type ScaffolderActionsExtensionPoint } from '@backstage/plugin-scaffolder-node';
import { counted, skeinApplyPermission, withQuery } from '@skein/backstage-plugin-common';
import type { People } from '../skein/People';
import { applyPolicy, planPolicy } from '../skein/policies';

const POLICY = 'A MigrationPolicy, as an object or as YAML';

function documentOf(policy: string | object): string {
  return typeof policy === 'string' ? policy : JSON.stringify(policy);
}

export function addActions(actions: ScaffolderActionsExtensionPoint, people: People, pagePath: string): void {
  actions.addActions(
    createTemplateAction({
      id: 'skein:plan',
      description: 'Plans a migration policy. Nothing is recorded, and no data moves.',
      supportsDryRun: true,
      schema: {
        input: {
          policy: z => z.union([z.string(), z.record(z.string(), z.any())]).describe(POLICY),
          allowRefused: z => z.boolean().optional().describe('Go on although some tables cannot be migrated'),
        },
        output: {
          document: z => z.string().describe('The policy, for skein:apply'),
          baseVersion: z => z.number().describe('The version that it was planned against, for skein:apply'),
          ready: z => z.number().describe('Tables that can be migrated'),
          refused: z => z.number().describe('Tables that cannot be migrated'),
          bytes: z => z.number().describe('Bytes of the sources'),
        },
      },
      async handler(ctx) {
        const call = await people.caller(await ctx.getInitiatorCredentials(), skeinApplyPermission);
        const document = documentOf(ctx.input.policy);
        const { plans, refusals, totals, version } = await planPolicy(call, document);
        for (const { source, target, strategy, notes } of plans) {
          ctx.logger.info([`${source.dataset} → ${target.name}: ${strategy.kind}`, ...notes].join('\n  '));
        }
        for (const { dataset, problems } of refusals) {
          problems.forEach(({ code, what, why, next }) =>
            ctx.logger.warn(`${dataset}: ${code}: ${what}: ${why}. Next: ${next}`),
          );
        }
        if (totals.refused > 0 && !ctx.input.allowRefused) {
          throw new InputError(
            `${counted(totals.refused, 'table')} cannot be migrated. The log says why, and what to do.`,
          );
        }
        ctx.output('document', document);
        ctx.output('baseVersion', version);
        ctx.output('ready', totals.ready);
        ctx.output('refused', totals.refused);
        ctx.output('bytes', totals.bytes);
      },
    }),
    createTemplateAction({
      id: 'skein:apply',
      description: 'Applies a migration policy. Its plans then wait for the approvals that it asks for.',
      schema: {
        input: {
          policy: z => z.union([z.string(), z.record(z.string(), z.any())]).describe(POLICY),
          reason: z => z.string().optional().describe("The reason, for the approvers and Skein's audit log"),
          replace: z => z.boolean().optional().describe('Replace a policy of the same name'),
          baseVersion: z => z.number().optional().describe('With replace: fail if that would undo a later change'),
        },
        output: {
          policy: z => z.string().describe("The policy's name"),
          created: z => z.number().describe('Migrations that were created'),
          url: z => z.string().describe("The page of the policy's migrations"),
        },
      },
      async handler(ctx) {
        const call = await people.caller(await ctx.getInitiatorCredentials(), skeinApplyPermission);
        const document = documentOf(ctx.input.policy);
        const { reason, replace, baseVersion } = ctx.input;
        const { policy, created, pending } = await ctx.checkpoint({
          key: 'apply',
          fn: () => applyPolicy(call, document, { reason, baseVersion: replace ? baseVersion : 0 }),
        });
        ctx.logger.info(`Applied ${policy}, which created ${counted(created, 'migration')}`);
        if (pending) ctx.logger.warn('The new version takes effect once it is approved');
        ctx.output('policy', policy);
        ctx.output('created', created);
        ctx.output('url', withQuery(pagePath, { policy }));
      },
    }),
  );
}
