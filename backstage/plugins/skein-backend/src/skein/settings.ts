import type { Config } from '@backstage/config';

/** The section `skein` of the app's configuration; `config.d.ts` describes it. */
export type Settings = {
  nodes: string[];
  ca?: string;
  token: string;
  signingSecret: string;
  portal: string;
  owner: string;
  pagePath: string;
  notifications: boolean;
  privateTasks: boolean;
};

export function readSettings(root: Config): Settings {
  const config = root.getConfig('skein');
  const nodes = config.getStringArray('nodes').map(node => node.replace(/\/+$/, ''));
  if (nodes.length === 0 || !nodes.every(node => /^https?:\/\//.test(node) && URL.canParse(node))) {
    throw new Error(`skein.nodes is ${JSON.stringify(nodes)}; expected addresses such as https://10.0.0.1:7400`);
  }
  return {
    nodes,
    ca: config.getOptionalString('ca'),
    token: config.getString('token'),
    signingSecret: config.getString('signingSecret'),
    portal: config.getOptionalString('portal') ?? 'backstage',
    owner: config.getOptionalString('owner') ?? 'group:default/{team}',
    pagePath: config.getOptionalString('pagePath') ?? '/migrations',
    notifications: config.getOptionalBoolean('notifications') ?? true,
    privateTasks: config.getOptionalBoolean('privateTasks') ?? true,
  };
}
