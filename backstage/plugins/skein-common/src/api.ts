// The parts of Skein's API that the plugins read. `/v1/openapi.json` describes every field.

export type Phase =
  | 'queued'
  | 'preparation'
  | 'approval'
  | 'ready'
  | 'execution'
  | 'validation'
  | 'commit'
  | 'committed'
  | 'rolling_back'
  | 'rolled_back'
  | 'paused'
  | 'quarantined'
  | 'cancelled';
export type Action = 'approve' | 'reject' | 'pause' | 'resume' | 'retry' | 'cancel' | 'rollback';
export type Role = 'viewer' | 'operator' | 'approver' | 'admin';

export type Page<T> = { items: T[]; total: number; next: string | null };
export type Problem = { code: string; what: string; why: string; next: string; dataset?: string | null };

/** `teams` is null where the roles hold for all teams. */
export type Grant = { roles: Role[]; teams: string[] | null };
export type GroupRule = Grant & { group: string };
export type WhoAmI = { name: string; grants: Grant[] };

export type MigrationRow = {
  id: string;
  dataset: string;
  target: string;
  policy: string;
  team: string;
  sourceConnection: string;
  targetConnection: string;
  run: number;
  phase: Phase;
  from: Phase | null;
  problem: string | null;
  strategy: string | null;
  plan: string | null;
  batchesDone: number;
  batches: number;
  rowsPlanned: number | null;
  rowsIn: number;
  rowsOut: number;
  bytes: number;
  changedAt: number;
  follow?: FollowStatus;
};

export type FollowStatus = {
  summary: string;
  isFollowed: boolean;
  problem: Problem | null;
  question: string | null;
  rounds: number;
  rows: number;
  task: string | null;
  taskProblem: Problem | null;
  verified: { atMillis: number; result: Comparison; summary: string } | null;
  cutover: [number, string] | null;
  handover: { probationUntil: number; retiredAt: number | null } | null;
};

export type Comparison = 'equal' | 'behind' | 'unknown' | 'differs';

export type VerificationReport = {
  atMillis: number;
  result: Comparison;
  summary: string;
  columns: string[];
  findings: {
    partition: string | null;
    what: string;
    columns: string[];
    samples: { isSource: boolean; values: (string | null)[] }[];
  }[];
  more: number;
};

export type CutoverDecision = 'approve' | 'confirm' | 'abort';

export type Cutover = {
  number: number;
  step: string;
  summary: string;
  steps: { name: string; what: string; beganAt: number | null }[];
  tables: { dataset: string; target: string; summary: string; problem: Problem | null }[];
  allowed: CutoverDecision[];
  problem: Problem | null;
};

export type RollbackPreview = {
  rounds: number;
  partitions: {
    partition: string;
    beforeRound: number | null;
    isRemoved: boolean;
    rowsNow: number | null;
    rowsAfter: number | null;
  }[];
};

export type Retirement = { files: number; bytes: number; drop: string | null; commands: string[]; isDropped: boolean };

export type Milestones = Record<
  'planned' | 'copied' | 'inStep' | 'handedOver' | 'retired',
  { tables: number; bytes: number }
>;

export type RoundRow = {
  number: number;
  summary: string;
  validatedAt: number;
  rowsAdded: number;
  rowsRemoved: number;
  rows: number;
  snapshot: string | null;
  evidence: { found: RowSum };
};
export type PolicyRow = { name: string; owner: string; labels: Record<string, string> };

export type Facets = {
  total: number;
  facets: { name: string; more: number; values: { value: string; count: number; chosen: boolean }[] }[];
};

export type MigrationDetail = {
  row: MigrationRow;
  waitsFor: string | null;
  allowed: Action[];
  pace: { rowsPerSecond: number; remainingSeconds: number } | null;
  spans: { run: number; phase: Phase; from: number; to: number | null }[];
  problem: Problem | null;
  emptyUntil?: number;
  batches: {
    id: string;
    state: string;
    rowsIn: number;
    rowsRemoved: number;
    rowsOut: number;
    problem: Problem | null;
  }[];
  history: { at_millis: number; actor: string; phase: Phase; what: string }[];
};

export type Approval = {
  submittedBy: string;
  wanted: number;
  given: { by: string }[];
  refused: Problem | null;
  mayReject: boolean;
  approvedBefore: string | null;
};
export type PlanDifference = {
  changes: { part: string; name: string; before: string | null; after: string | null }[];
  partitions?: Record<'added' | 'changed' | 'dropped', string[]>;
};

export type Column = {
  name: string;
  type: string;
  origin: { kind: 'source'; column: string } | { kind: 'constant'; value: string | null };
};
export type Rule =
  { kind: 'filter'; sql: string } | { kind: 'dropExactDuplicates' } | { kind: 'keepOne'; key: string[] };
export type Plan = {
  rules: { id: string; rule: Rule }[];
  source: { dataset: string; columns: { name: string; type: string }[] };
  target: { name: string; columns: Column[] };
  strategy: { kind: string; reason: string };
  notes: string[];
  script: string;
  undo: string;
};
export type Refusal = { dataset: string; problems: Problem[] };
export type PlannedDataset = { planned: { ready: Plan } | { refused: Refusal }; hash: string | null };
export type PlanTotals = {
  ready: number;
  refused: number;
  settled: number;
  unchanged: number;
  rows: number;
  bytes: number;
};

/** What the backend plugin makes of Skein's stream of plans. The lists are cut; the totals are complete. */
export type PolicyPreview = {
  policy: string;
  /** A policy of this name exists. */
  replaces: boolean;
  plans: Plan[];
  refusals: Refusal[];
  totals: PlanTotals;
};
export type ApplyAnswer = { policy: string; generation: number; changed: boolean; created: number };

export type RowSum = { rows: number; sum: string };
export type Report = {
  verdict: string;
  table: {
    source: RowSum;
    removed: { rule: string; rows: RowSum }[];
    expected: RowSum;
    found: RowSum;
    columns: { column: string; nullsExpected: number; nullsFound: number }[];
    checks: { rule: string; checked: string; holds: boolean; found: string }[];
    witness?: { engine: string; query: string; unanswered?: Problem | null } | null;
  } | null;
  difference: { column: string | null; compared: string; expected: string; found: string } | null;
  outsider: { query: string; rows: number; sum: string } | null;
  readers: { reader: string; command: string }[];
};
export type MigrationLog = {
  lines: { node: number; atMillis: number; level: string; text: string }[];
  silent: { node: number; why: string }[];
};

export type ActionPreview = {
  seen: { migration: string; run: number; phase: Phase; plan?: string | null }[];
  bytes: number;
  datasets: string[];
  refused: { count: number; problem: Problem; datasets: string[] }[];
};
export type ActionAnswer = { done: number; refused: { migration: string; problem: Problem }[] };

export type Connection = { name: string; about: string; source: boolean; target: boolean };
export type SourceTable = { name: string; policies: string[] };

export type EventPage = {
  events: {
    kind: string;
    policy: string | null;
    migrations: { id: string; phase: Phase }[];
    migrationsCount: number;
  }[];
  next: number;
  gap: { from: number; to: number } | null;
};
