"""The rows that the manual promises for the target and its rejects. Nothing here asks Skein."""

from collections import Counter
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field, replace

from policy import Policy, Row, Rows, identity, newest
from source import Partition, Source, SourceFile, can_share_rows

# Also the partition of the files that an Iceberg table wrote while its spec had no field.
WHOLE_TABLE: Partition = ()
# Rows of others have a `seq` below zero, which loses an upsert, or above this, which wins it.
NEWER_THAN_SOURCE = 10**6


def is_theirs(row: Row) -> bool:
    return not 0 <= row["seq"] < NEWER_THAN_SOURCE


def difference(found: Rows, expected: Rows) -> str | None:
    """Compares without regard to order."""
    have, want = Counter(map(identity, found)), Counter(map(identity, expected))
    sides = {"missing": want - have, "extra": have - want}
    return "; ".join(f"{rows.total()} rows are {side}, such as {min(rows)}" for side, rows in sides.items() if rows) or None


def distance(found: Rows, expected: Rows) -> int:
    """The number of rows that only one side has."""
    counts = Counter(map(identity, found))
    counts.subtract(map(identity, expected))
    return sum(map(abs, counts.values()))


def closure(seeds: Iterable[Partition], others: Iterable[Partition], are_linked: Callable[[Partition, Partition], bool]) -> set[Partition]:
    """The seeds, and those of `others` that a chain of links leads to."""
    reached = set(seeds)
    candidates = set(others)
    while new := {one for one in candidates - reached if any(are_linked(one, other) for other in reached)}:
        reached |= new
    return reached


@dataclass(frozen=True)
class Model:
    policy: Policy  # as of the last round
    files: list[SourceFile] = field(default_factory=list)  # those that the table reflects
    columns: frozenset[str] = frozenset()  # those that the table has from its source
    has_partitions: bool = False  # whether they can be held one by one, which the first copy decides
    held: frozenset[Partition] = frozenset()
    ours: Rows = field(default_factory=list)
    rejects: Rows = field(default_factory=list)
    theirs: Rows = field(default_factory=list)
    displaced: Rows = field(default_factory=list)

    def rows(self) -> Rows:
        return self.ours + self.theirs

    def partition(self, file: SourceFile) -> Partition:
        return file.partition if self.has_partitions else WHOLE_TABLE

    def partitions(self) -> set[Partition]:
        return set(map(self.partition, self.files))

    def partitions_of(self, rows: Rows) -> set[Partition]:
        """The partitions that these rows of the table may have come from. A repeated row can be in several."""
        seqs = {row["seq"] for row in rows}
        return {self.partition(file) for file in self.files if any(row["seq"] in seqs for row in file.rows)}

    def target_partition(self, row: Row) -> str | None:
        return row[self.policy.target_partition] if self.policy.target_partition else None

    def changed_partitions(self, files: Iterable[SourceFile]) -> set[Partition]:
        return set(map(self.partition, set(files) ^ set(self.files)))

    def shrunk_partitions(self, files: Iterable[SourceFile]) -> set[Partition]:
        return set(map(self.partition, set(self.files) - set(files)))

    def possible_moves(self, files: list[SourceFile]) -> set[tuple[Partition, Partition]]:
        """The pairs of partitions between which rows may have moved, for an observer who sees only the files."""
        changed = self.changed_partitions(files)
        return {(old, new) for old in self.shrunk_partitions(files) for new in changed if old != new and can_share_rows(old, new)}

    def moves(self, files: list[SourceFile]) -> set[tuple[Partition, Partition]]:
        """The pairs of partitions between which rows have moved. Taking only one of the two loses or doubles those rows."""

        def seqs(partition: Partition, among: list[SourceFile]) -> Counter[int]:
            return Counter(row["seq"] for file in among if self.partition(file) == partition for row in file.rows)

        pairs = self.possible_moves(files)
        return {(old, new) for old, new in pairs if (seqs(old, self.files) - seqs(old, files)) & (seqs(new, files) - seqs(new, self.files))}

    def moves_across(self, partitions: frozenset[Partition], files: list[SourceFile]) -> list[tuple[Partition, Partition]]:
        """The moves that have exactly one end among these partitions."""
        return sorted((old, new) for old, new in self.moves(files) if (old in partitions) != (new in partitions))

    def files_with(self, partitions: frozenset[Partition], others: list[SourceFile]) -> list[SourceFile]:
        """This model's files of these partitions, and `others` for the rest."""
        own = [file for file in self.files if self.partition(file) in partitions]
        return own + [file for file in others if self.partition(file) not in partitions]

    def after_round(self, policy: Policy, source: Source) -> "Model":
        files = self.files_with(self.held, source.files)
        has_partitions = self.has_partitions
        if not self.columns:  # the first copy
            has_partitions = any(file.partition for file in files) and not (policy.has_commits and policy.strategy == "merge")
        # Columns that are inferred from files stay published when their last file is gone.
        columns = source.declared_columns() or self.columns.union(*(file.rows[0] for file in files))
        return replace(self, policy=policy, columns=columns, has_partitions=has_partitions).with_files(files)

    def part_of_round(self, policy: Policy, source: list[SourceFile], error: Callable[["Model"], int]) -> "Model":
        """The outcome with the least `error` of a round that leaves partitions to a later one. It takes both ends of a move, or neither."""
        moves = self.moves(source)
        left = frozenset(self.changed_partitions(source) | self.held)
        best = replace(self, policy=policy).with_files(self.files)
        for partition in sorted(left):
            taken = closure([partition], left, lambda one, other: (one, other) in moves or (other, one) in moves)
            outcome = replace(self, policy=policy).with_files(self.files_with(left - taken, source))
            if not taken & self.held and error(outcome) < error(best):
                best = outcome
                left -= taken
        # A new column arrives with the first partition that has it.
        new_rows = [row for file in best.files if file not in self.files for row in file.rows]
        return replace(best, columns=self.columns.union(*new_rows))

    def with_files(self, files: list[SourceFile], *, is_rollback: bool = False) -> "Model":
        ours, rejects = self.transform(files)
        losers: Rows = []
        if self.policy.if_exists == "replacePartitions" and not is_rollback:
            entered = set(map(self.target_partition, ours)) - set(map(self.target_partition, self.ours))
            losers = [row for row in self.theirs if self.target_partition(row) in entered]
        elif self.policy.if_exists == "upsert":
            winners = newest(self.theirs + ours)
            ours = [row for row in winners if not is_theirs(row)]
            losers = [row for row in self.theirs if row not in winners]
        theirs = [row for row in self.theirs if row not in losers]
        return replace(self, files=files, ours=ours, rejects=rejects, theirs=theirs, displaced=self.displaced + losers)

    def transform(self, files: list[SourceFile]) -> tuple[Rows, Rows]:
        """Returns the rows to write, and the source values of the rejected ones."""
        rules = self.policy.ordered_rules()
        origins = {row["seq"]: file.table for file in files for row in file.rows}
        rows = [row for file in files for row in file.rows]
        for rule in rules:
            rows = rule.selects(rows)
        written: Rows = []
        rejects: Rows = []
        for row in rows:
            if any(rule.breaks(row) for rule in rules):
                rejects.append(row | {"email": None} if "mask" in self.policy.rules else row)
                continue
            for rule in rules:
                row = row | rule.sets(row)
            written.append(row | {"origin": origins[row["seq"]]} if self.policy.has_origin else row)
        return written, rejects

    def after_partial_rollback(self, partitions: frozenset[Partition], earlier: "Model") -> list["Model"]:
        """The partitions are as in `earlier`. The manual leaves open whether displaced rows return, so there are several outcomes."""
        files = replace(self, files=earlier.files).files_with(partitions, self.files)
        without = replace(self, held=self.held | partitions).with_files(files, is_rollback=True)
        if self.policy.if_exists == "upsert":
            keys = {row["id"] for row in without.rows()}
            back = [row for row in self.displaced if row["id"] not in keys]
        else:
            in_use = {self.target_partition(row) for row in without.ours}
            back = [row for row in self.displaced if self.target_partition(row) not in in_use]
        outcomes = [without]
        for rows in (back, [row for row in back if row not in earlier.displaced]):
            displaced = [row for row in self.displaced if row not in rows]
            outcomes.append(replace(without, theirs=without.theirs + rows, displaced=displaced))
        return outcomes

    def rows_after_another_migration(self, files: list[SourceFile]) -> Rows:
        """The table after a second migration has put these files into it, under the same policy."""
        added, _ = self.transform(files)
        if self.policy.if_exists == "replacePartitions":
            entered = set(map(self.target_partition, added))
            return [row for row in self.rows() if self.target_partition(row) not in entered] + added
        if self.policy.if_exists == "upsert":
            keys = {row["id"] for row in added}
            rivals = [row for row in self.rows() if row["id"] in keys]
            return [row for row in self.rows() if row["id"] not in keys] + newest(rivals + added)
        return self.rows() + added

    def has_key_twice(self) -> bool:
        """Whether an upsert's table has two rows with one key."""
        rows = self.rows()
        return self.policy.if_exists == "upsert" and len({row["id"] for row in rows}) < len(rows)

    def after_whole_rollback(self) -> "Model":
        return Model(self.policy, theirs=self.theirs + self.displaced)
