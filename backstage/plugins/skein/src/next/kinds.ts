// Maps each kind of next step to a request or a page of the portal.
import type { NextKind, NextStep } from '@skein/backstage-plugin-common';

const WITHOUT_BUTTON: NextKind[] = ['wait', 'probation', 'done'];

export type StepRequest = { path: string; body: object; takesReason?: boolean; destructive?: boolean };

/** The request of a step that changes something. */
export function requestOf({ kind, migrations, cutover }: NextStep): StepRequest | undefined {
  switch (kind) {
    case 'retry':
    case 'resume':
      return { path: '/actions', body: { action: kind, migrations } };
    case 'copyLate':
      return { path: '/late', body: { migrations } };
    case 'sync':
    case 'verify':
      return { path: `/${kind}`, body: { migrations }, takesReason: false };
    case 'cutOver':
      return { path: '/cutovers', body: { migrations } };
    case 'retire':
      return { path: '/retire', body: { migrations }, destructive: true };
    case 'approveCutover':
      return { path: `/cutovers/${cutover}/decision`, body: { decision: 'approve' } };
    case 'confirmWriters':
      return { path: `/cutovers/${cutover}/decision`, body: { decision: 'confirm' } };
    default:
      return undefined;
  }
}

/** The page of a step that asks a person to read something, below the plugin's root. */
export function pageOf({ kind, policy, migration, proposal, cutover }: NextStep): string | undefined {
  switch (kind) {
    case 'reviewFix':
      return `proposals/${proposal}`;
    case 'approve':
      return migration ?? `approvals/${encodeURIComponent(policy)}`;
    case 'inspect':
      return migration ?? undefined;
    case 'watchCutover':
      return `cutovers/${cutover}`;
    default:
      return undefined;
  }
}

/** Scans run in a checkout, and a newer Skein may have steps that these plugins do not know. */
export function needsTerminal(step: NextStep): boolean {
  return !requestOf(step) && !pageOf(step) && !WITHOUT_BUTTON.includes(step.kind);
}
