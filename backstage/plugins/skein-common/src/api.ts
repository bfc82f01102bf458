// What the plugins add to the types of Skein's API.

import type { BulkAction, Plan, PlanSource, PlanTotals, Refusal } from './generated';

/** The actions that the plugins offer. */
export type PortalAction = Exclude<BulkAction, 'replay'>;

export type Page<T> = { items: T[]; total: number; next: string | null };

/** A plan without the lists of its files. */
export type PlanOutline = Pick<Plan, 'target' | 'strategy' | 'rules' | 'notes' | 'script' | 'undo'> & {
  source: Pick<PlanSource, 'dataset' | 'columns'>;
};

/** What the backend plugin makes of Skein's stream of plans. The lists are cut; the totals are complete. */
export type PolicyPreview = {
  policy: string;
  /** A policy of this name exists. */
  replaces: boolean;
  plans: PlanOutline[];
  refusals: Refusal[];
  /** Dropped masks, and what the policy means for its published tables. */
  warnings: string[];
  totals: PlanTotals;
};
