// What the plugins add to the types of Skein's API.

import type {
  Action,
  Plan,
  PlanDiff,
  PlanSource,
  PlanTotals,
  PolicyDetail,
  PublishedTable,
  ReadinessItem,
  Refusal,
} from './generated';

/** The actions that the plugins offer for many tables at once. */
export type PortalAction = Action | 'approve' | 'reject';

/** The version that a fetched document is. */
export function baseVersionOf({ document }: PolicyDetail): number {
  return (document as { metadata: { baseVersion: number } }).metadata.baseVersion;
}

export type Page<T> = { items: T[]; total: number; next: string | null };

/** A plan without the lists of its files. */
export type PlanOutline = Pick<Plan, 'target' | 'strategy' | 'rules' | 'notes' | 'script' | 'undo'> & {
  source: Pick<PlanSource, 'dataset' | 'columns'>;
  diff?: PlanDiff | null;
  downstream?: string[];
};

/** What the backend plugin makes of Skein's stream of plans. The lists are cut; the totals are complete. */
export type PolicyPreview = {
  policy: string;
  /** The version that an edit of this policy starts from; 0 if no policy has the name. */
  version: number;
  /** The difference from the version in force, if it would wait for an approval. */
  pending?: PlanDiff | null;
  plans: PlanOutline[];
  /** Every table that can be migrated, by its diff. */
  groups: { diff: PlanDiff; tables: string[] }[];
  /** Published tables whose rules would change. */
  published: PublishedTable[];
  readiness: ReadinessItem[];
  refusals: Refusal[];
  /** Dropped masks, and what the policy means for its published tables. */
  warnings: string[];
  totals: PlanTotals;
};
