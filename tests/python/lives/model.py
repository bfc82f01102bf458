"""The rows that the manual promises for the target and its rejects. Nothing here asks Skein."""

from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass, field, replace
from itertools import combinations

from policy import Policy, Row, Rows, identity, newest
from source import Source, SourceFile

WHOLE_TABLE = "the whole table"
# Rows of others have a `seq` below zero, which loses an upsert, or above this, which wins it.
NEWER_THAN_SOURCE = 10**6


def is_theirs(row: Row) -> bool:
    return not 0 <= row["seq"] < NEWER_THAN_SOURCE


def difference(found: Rows, expected: Rows) -> str | None:
    """Compares without regard to order."""
    have, want = Counter(map(identity, found)), Counter(map(identity, expected))
    sides = {"missing": want - have, "extra": have - want}
    return "; ".join(f"{rows.total()} rows are {side}, such as {min(rows)}" for side, rows in sides.items() if rows) or None


@dataclass(frozen=True)
class Model:
    policy: Policy  # as of the last round
    files: list[SourceFile] = field(default_factory=list)  # those that the table reflects
    columns: frozenset[str] = frozenset()  # those that the table has from its source
    held: frozenset[str] = frozenset()
    ours: Rows = field(default_factory=list)
    rejects: Rows = field(default_factory=list)
    theirs: Rows = field(default_factory=list)
    displaced: Rows = field(default_factory=list)

    def rows(self) -> Rows:
        return self.ours + self.theirs

    def partition(self, dt: str) -> str:
        return dt if self.policy.has_partitions() else WHOLE_TABLE

    def target_partition(self, row: Row) -> str | None:
        return row[self.policy.target_partition] if self.policy.target_partition else None

    def changed_partitions(self, files: Iterable[SourceFile]) -> set[str]:
        return {self.partition(file.dt) for file in set(files) ^ set(self.files)}

    def files_with(self, partitions: frozenset[str], others: list[SourceFile]) -> list[SourceFile]:
        """This model's files of these partitions, and `others` for the rest."""
        own = [file for file in self.files if self.partition(file.dt) in partitions]
        return own + [file for file in others if self.partition(file.dt) not in partitions]

    def after_round(self, policy: Policy, source: Source) -> "Model":
        files = self.files_with(self.held, source.files)
        # Columns that are inferred from files stay published when their last file is gone.
        columns = source.declared_columns() or self.columns.union(*(file.rows[0] for file in files))
        return replace(self, policy=policy, columns=columns).with_files(files)

    def parts_of_round(self, policy: Policy, source: list[SourceFile]) -> list["Model"]:
        """The outcomes of a round that leaves any of the changed partitions to a later one."""
        changed = sorted(self.changed_partitions(source) - self.held)
        left = [self.held.union(some) for count in range(len(changed) + 1) for some in combinations(changed, count)]
        return [replace(self, policy=policy).with_files(self.files_with(partitions, source)) for partitions in left]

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

    def after_partial_rollback(self, partitions: frozenset[str], earlier: "Model") -> list["Model"]:
        """The partitions are as in `earlier`. The manual leaves open whether displaced rows return, so there are several outcomes."""
        files = earlier.files_with(partitions, self.files)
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

    def after_whole_rollback(self) -> "Model":
        return Model(self.policy, theirs=self.theirs + self.displaced)
