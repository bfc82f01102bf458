import { ConflictError, InputError } from '@backstage/errors';
import { createTemplateAction, type ScaffolderActionsExtensionPoint } from '@backstage/plugin-scaffolder-node';
import { counted, skeinApplyPermission, withQuery } from '@skein/backstage-plugin-common';
import type { People } from '../skein/People';
import { applyPolicy, identifyPolicy, planPolicy } from '../skein/policies';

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
          ready: z => z.number().describe('Tables that can be migrated'),
          refused: z => z.number().describe('Tables that cannot be migrated'),
          bytes: z => z.number().describe('Bytes of the sources'),
        },
      },
      async handler(ctx) {
        const call = await people.caller(await ctx.getInitiatorCredentials(), skeinApplyPermission);
        const document = documentOf(ctx.input.policy);
        const { plans, refusals, totals } = await planPolicy(call, document);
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
          reason: z => z.string().optional().describe("The reason, for Skein's audit log"),
          replace: z => z.boolean().optional().describe('Replace a policy of the same name'),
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
        const { policy, created, pending } = await ctx.checkpoint({
          key: 'apply',
          async fn() {
            const known = await identifyPolicy(call, document);
            if (known.replaces && !ctx.input.replace) {
              throw new ConflictError(
                `The policy ${known.policy} exists. Choose another name, or set replace to true.`,
              );
            }
            return applyPolicy(call, document, ctx.input.reason);
          },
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
