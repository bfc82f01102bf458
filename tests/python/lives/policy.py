"""The rules that a life can draw, each with its meaning in plain Python, and the policy that combines them."""

import hashlib
import json
from collections.abc import Callable
from dataclasses import dataclass, field, replace
from random import Random
from typing import Any

from names import Names

Json = dict[str, Any]
Row = dict[str, Any]
Rows = list[Row]

NAME = "life"
SOURCE = "old.t0"
SOURCE_COLUMNS = ("id", "seq", "plays", "email", "country", "amount", "dt")
NEWEST = {"key": ["id"], "orderBy": [{"column": "seq", "direction": "desc"}]}


def identity(row: Row) -> str:
    """A null equals an absent column."""
    return json.dumps({name: value for name, value in row.items() if value is not None}, sort_keys=True)


def distinct(rows: Rows) -> Rows:
    return list({identity(row): row for row in rows}.values())


def newest(rows: Rows) -> Rows:
    return list({row["id"]: row for row in sorted(rows, key=lambda row: row["seq"])}.values())


@dataclass(frozen=True)
class Rule:
    spec: Json
    selects: Callable[[Rows], Rows] = list  # the rows that go on
    breaks: Callable[[Row], bool] = lambda row: False
    sets: Callable[[Row], Row] = lambda row: {}  # new values of a row that is written
    adds: tuple[str, ...] = ()  # columns
    can_come_later: bool = False
    only_checks: bool = False


# In the order in which they work on a row.
RULES = {
    "filter": Rule({"filter": "plays >= 10"}, selects=lambda rows: [row for row in rows if row["plays"] >= 10], can_come_later=True),
    "second filter": Rule(
        {"filter": "country <> 'us'"}, selects=lambda rows: [row for row in rows if row["country"] != "us"], can_come_later=True
    ),
    "dropDuplicates": Rule({"clean": [{"dropDuplicates": "exact"}]}, selects=distinct, can_come_later=True),
    "keepOne": Rule({"clean": [{"keepOne": NEWEST}]}, selects=newest),
    "cast": Rule(
        {"schema": {"cast": [{"column": "amount", "type": "bigint"}]}},
        breaks=lambda row: not row["amount"].isdigit(),
        sets=lambda row: {"amount": int(row["amount"])},
    ),
    "compute": Rule(
        {"schema": {"compute": [{"name": "email", "sql": "lower(trim(email))"}, {"name": "twice", "sql": "plays * 2", "type": "string"}]}},
        sets=lambda row: {"email": row["email"] and row["email"].strip().lower(), "twice": str(row["plays"] * 2)},
        adds=("twice",),
    ),
    "mask": Rule(
        {"schema": {"mask": [{"column": "email", "with": "hash"}]}, "accept": ["unkeyedHashes"]},
        sets=lambda row: {"email": row["email"] and hashlib.sha256(row["email"].encode()).hexdigest()},
        can_come_later=True,
    ),
    "add": Rule(
        {"schema": {"add": [{"name": "note", "type": "string", "default": "none"}]}}, sets=lambda row: {"note": "none"}, adds=("note",)
    ),
    "row check": Rule({"validate": {"rows": [{"sql": "country <> 'zz'"}]}}, breaks=lambda row: row["country"] == "zz", can_come_later=True),
    "rejects": Rule({"rejects": {"maxPercent": 60}}),
    "check": Rule({"validate": {"checks": [{"sql": "count(*) > 0 and max(plays) < 1000"}]}}, can_come_later=True, only_checks=True),
    "distinct check": Rule({"validate": {"checks": [{"sql": "count(distinct country) < 9"}]}}, can_come_later=True, only_checks=True),
    "tolerance": Rule({"validate": {"tolerances": {"filteredRowsPercent": 75, "removedRowsPercent": 75}}}, only_checks=True),
}


def combined(left: Any, right: Any) -> Any:
    """Unites two parts of a policy. Only filters meet as strings."""
    if isinstance(left, dict):
        return left | {key: combined(left[key], value) if key in left else value for key, value in right.items()}
    return left + right if isinstance(left, list) else f"{left} and {right}"


@dataclass(frozen=True)
class Window:
    """The values of `dt` that a policy selects. The default has them all, and stands for a policy without a window."""

    since: str = ""
    gaps: frozenset[str] = frozenset()

    def contains(self, dt: str) -> bool:
        return dt >= self.since and dt not in self.gaps

    def sql(self, column: str) -> str | None:
        terms = [f"`{column}` >= '{self.since}'"] if self.since else []
        if self.gaps:
            values = ", ".join(f"'{dt}'" for dt in sorted(self.gaps))
            terms.append(f"`{column}` not in ({values})")
        return " and ".join(terms) or None


@dataclass(frozen=True)
class Policy:
    rules: frozenset[str]
    strategy: str
    if_exists: str | None
    tables: int
    has_origin: bool
    is_from_iceberg: bool
    is_source_partitioned: bool
    target_partition: str | None  # the column
    follow_every: str | None
    adds_new_columns: bool
    needs_approval: bool
    has_large_files: bool
    is_sorted: bool
    compacts_early: bool
    counts_distinct: bool
    is_from_delta: bool = False
    names: Names = field(default_factory=Names)
    target: str = "new.t"
    has_earlier_spec: bool = False  # The source's first file is written under another partition spec.
    names_partitioning: bool = False  # even where it is the source's
    text_format: str | None = None  # "csv" or "json", if the source's folders have text in place of Parquet
    window: Window = Window()

    @staticmethod
    def draw(random: Random) -> "Policy":
        strategy = random.choices(["auto", "merge", "adopt"], [11, 6, 3])[0]
        if_exists = random.choice([None, None, None, "append", "replacePartitions", "upsert"])
        rules = {name for name in RULES if random.random() < (0.5 if name == "rejects" else 0.33)}
        is_partitioned = random.random() < 0.85
        kept = "dt" if is_partitioned else None
        target_partition = random.choice([kept, kept, kept, kept, "country", None])
        if strategy == "adopt":
            if_exists = None
            target_partition = kept
        policy = Policy(
            rules=frozenset(),
            strategy=strategy,
            if_exists=if_exists,
            tables=2 if strategy == "merge" else 1,
            has_origin=strategy == "merge" and random.random() < 0.5,
            is_from_iceberg=random.random() < 0.15,
            is_source_partitioned=is_partitioned,
            target_partition=target_partition,
            # Polls are rare, so that moves decide when a round runs. One move makes them frequent for a while.
            follow_every=random.choice([None, "300d"]),
            adds_new_columns=random.random() < 0.5,
            needs_approval=random.random() < 0.3,
            has_large_files=random.random() < 0.4,
            is_sorted=random.random() < 0.3 and strategy != "adopt" and not if_exists,
            compacts_early=random.random() < 0.6,
            counts_distinct=random.random() < 0.3,
        )
        is_from_delta = random.random() < 0.18 and not policy.is_from_iceberg
        is_from_iceberg = policy.is_from_iceberg or (random.random() < 0.2 and not is_from_delta)
        policy = replace(
            policy,
            rules=frozenset(filter(policy.allows, rules)),
            is_from_iceberg=is_from_iceberg,
            is_from_delta=is_from_delta,
            names=Names.draw_awkward(random) if random.random() < 0.4 else Names(),
            # A merge's pattern also matches this target and its rejects.
            target="old.t_all" if is_from_iceberg and random.random() < 0.5 else policy.target,
            has_earlier_spec=is_from_iceberg and random.random() < 0.3,
        )
        if policy.has_commits or strategy == "adopt" or random.random() < 0.6:
            return policy
        # In CSV, `amount` is inferred as a number, which the model expects only after a cast, and only if no row has a word there.
        can_be_csv = "cast" in policy.rules and "rejects" not in policy.rules
        return replace(policy, text_format="csv" if can_be_csv else "json", has_large_files=False)

    @property
    def rejects(self) -> str:
        return f"{self.target}_rejects"

    @property
    def has_commits(self) -> bool:
        """Whether the source is an Iceberg or a Delta table."""
        return self.is_from_iceberg or self.is_from_delta

    @property
    def window_sql(self) -> str | None:
        return self.window.sql(self.names.dt)

    def allows_window(self) -> bool:
        return self.is_source_partitioned and (self.if_exists != "replacePartitions" or self.target_partition == "dt")

    def allows(self, rule: str) -> bool:
        if self.strategy == "adopt":
            return RULES[rule].only_checks
        return not (rule == "keepOne" and self.if_exists == "upsert")

    def ordered_rules(self) -> list[Rule]:
        return [rule for name, rule in RULES.items() if name in self.rules]

    def ties_partitions(self) -> bool:
        # Equal rows of an Iceberg table can be in files of different partitionings.
        spans_labels = "dropDuplicates" in self.rules and self.has_commits
        return "keepOne" in self.rules or self.if_exists == "upsert" or spans_labels

    def may_tie_partitions(self) -> bool:
        """Data files tie partitions too, once they have rows of several, and so do the batches of a copy without `follow`."""
        return self.ties_partitions() or self.target_partition != "dt" or not self.follow_every

    def target_columns(self) -> list[str]:
        added = [column for rule in self.ordered_rules() for column in rule.adds]
        return [*SOURCE_COLUMNS, *added, *(["origin"] if self.has_origin else [])]

    def migrates_later_tables_alone(self) -> bool:
        """Whether a table that a merge selects later gets a migration of its own."""
        return bool(self.if_exists and not self.follow_every and not self.rules & {"dropDuplicates", "keepOne"})

    def kinds(self) -> list[str]:
        flags = {
            "Iceberg source": self.is_from_iceberg,
            "Delta source": self.is_from_delta,
            f"{self.text_format} source": self.text_format,
            "awkward names": self.names != Names(),
            "target beside the source": self.target.startswith("old."),
            "earlier spec": self.has_earlier_spec,
            "window from the start": self.window_sql,
            "unpartitioned source": not self.is_source_partitioned,
            "repartitioned": self.is_repartitioned(),
            "follow": self.follow_every,
            "approval": self.needs_approval,
            "large files": self.has_large_files and not self.has_commits,
            "sorted": self.is_sorted,
            "early compaction": self.compacts_early and self.follow_every,
            "distinct counts": self.counts_distinct,
        }
        return [self.strategy, self.if_exists or "new table", *(name for name, is_set in flags.items() if is_set)]

    def is_repartitioned(self) -> bool:
        return self.target_partition != ("dt" if self.is_source_partitioned else None)

    def document(self) -> Json:
        target: Json = {"connection": "lake", "name": self.target}
        if self.if_exists:
            target["ifExists"] = self.if_exists
        elif self.is_repartitioned() or self.names_partitioning:
            target["partitioning"] = [{"column": self.target_partition}] if self.target_partition else "none"
        if self.if_exists == "upsert":
            target["upsert"] = NEWEST
        if self.is_sorted:
            target["sortBy"] = [{"column": "seq", "direction": "desc"}]
        if self.counts_distinct:
            target["distinctCounts"] = True
        if self.has_origin:
            target["originColumn"] = "origin"
        spec: Json = {
            "source": {"connection": "lake" if self.is_from_iceberg else "legacy", "include": ["old.t*" if self.strategy == "merge" else SOURCE]},
            "target": target,
            "strategy": self.strategy,
            "approval": {"required": self.needs_approval, "maxRemovedPercent": 100},
            "cutover": {"quiet": "1s", "probation": "1s", "require": []},
        }
        if self.window_sql:
            spec["source"]["partitions"] = self.window_sql
        if self.follow_every:
            spec["follow"] = {"every": self.follow_every, "settle": "1s", "newColumns": "add" if self.adds_new_columns else "ask"}
            if self.compacts_early:
                spec["follow"]["compactAt"] = 2
        for rule in self.ordered_rules():
            spec = combined(spec, rule.spec)
        spec = self.names.in_policy(spec)
        return {"apiVersion": "skein/v1", "kind": "MigrationPolicy", "metadata": {"name": NAME, "owner": "team"}, "spec": spec}
