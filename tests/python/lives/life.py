"""One table's life: the operator's commands, the disturbances during them, and the judgement after each."""

import itertools
import json
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace
from enum import Enum
from random import Random
from typing import Any

from lake import Lake, LiveFile
from model import NEWER_THAN_SOURCE, Model, closure, difference, distance
from policy import NAME, RULES, SOURCE, Json, Policy, Row, Rows
from rig import Answer, Fault, Node, require, wait_until
from source import Partition, Source, SourceFile, can_share_rows

STOPPED = ("paused", "quarantined")
# A node polls each followed table within a minute of its start, however rare the policy's polls are.
FIRST_POLL_SECONDS = 70


class KeysProtected(Fault):
    """An upsert has paused instead of deleting keys of the table. That ends the move."""


class Disturbance(Enum):
    KILL = "kill"
    COMMIT = "commit of others"


@dataclass(frozen=True)
class LastRound:
    number: int
    before: Model
    partitions: frozenset[Partition]


class Life:
    def __init__(self, node: Node, policy: Policy, random: Random) -> None:
        self.node = node
        self.policy = policy  # as applied
        self.random = random
        self.window_random = Random(0)  # for every draw that only a window needs, so that it shifts no other
        self.lake = Lake(node.lake, policy)
        self.source = Source(node.warehouse, self.lake, policy)
        self.model = Model(policy)
        self.disturbance: Disturbance | None = None  # for the next command that can take one
        self.last_round: LastRound | None = None  # while the model knows what rolling it back means
        self.adopted = list(self.source.files)
        self.first_files = list(self.source.files)  # those of the first copy
        self.batched: set[Partition] = set()  # those that Skein may record together: of a copy without `follow`, or compacted by others
        self.compactions: list[set[Partition]] = []  # the partitions whose files others have rewritten between two syncs
        self.has_unproved_compaction = False  # whether others have rewritten files since the last sync
        self.is_source_protected = False  # by a mask or a rejection
        self.other_migrations: set[str] = set()  # their source tables
        self.approved_rules: frozenset[str] | None = None  # those of a version that was approved without a plan
        self.their_columns: frozenset[str] = frozenset()  # those that an existing table has kept after a rollback
        self.annotation: str | None = None
        self.has_rewritten_their_file = False  # which an upsert cannot undo
        self.first_poll_until = 0.0
        self.rounds_at_listing = 0  # the newest round when a move last chose files
        self.judged_snapshots: set[int] = set()
        self.concurrent_rows: Rows = []
        self.may_have_missed_rows = False  # whether others wrote during an upsert's last round, perhaps after it had read the table
        self.their_numbers = itertools.count(1)
        self.effects: Counter[str] = Counter()
        self.log: list[str] = []

    def note(self, effect: str, detail: object = "") -> None:
        self.effects[effect] += 1
        self.log.append(f"  {effect} {detail}".rstrip())

    # Commands

    def run(self, *words: str) -> Answer:
        answer = self.node.run(*words)
        self.log.append(f"    skein {' '.join(words)} -> {answer.code}")
        return answer

    def run_disturbed(self, *words: str, outcomes: list[Model] | None = None, may_lag: bool = False) -> Answer | None:
        """Runs a command with the pending disturbance. Returns None after a kill, at which readers must see one of `outcomes`."""
        disturbance = self.disturbance
        self.disturbance = None
        if disturbance is None:
            return self.run(*words)
        delay = self.random.uniform(0.01, 0.2)
        self.note(f"{disturbance.value} during {words[0]}", f"after {delay:.3f} s")
        if disturbance is Disturbance.KILL:
            self.node.kill_during(delay, *words)
            if outcomes:
                self.match(self.lake.rows(), [self.part_of_round(), *outcomes] if may_lag else outcomes, "with the node dead")
            self.start_again()
            return None
        with ThreadPoolExecutor(1) as pool:
            answer = pool.submit(self.run, *words)
            time.sleep(delay / 2)
            self.commit_harmlessly()
            return answer.result()

    def start_again(self) -> None:
        self.node.start()
        self.first_poll_until = time.monotonic() + FIRST_POLL_SECONDS

    def commit_harmlessly(self) -> None:
        """A commit of others whose result is the same before and after any commit of Skein."""
        if self.policy.if_exists:
            rows = [self.their_row()]
            self.lake.commit([], self.lake.write(rows))
            self.concurrent_rows += rows
            self.may_have_missed_rows = self.policy.if_exists == "upsert"
        else:
            self.annotate()

    def annotate(self) -> None:
        self.annotation = f"note {next(self.their_numbers)}"
        self.lake.annotate(self.annotation)

    def record_compaction(self, rows: Rows) -> None:
        """Others have rewritten the files with these rows."""
        if not self.has_unproved_compaction:
            self.compactions.append(set())
        self.compactions[-1] |= self.model.partitions_of(rows)
        self.batched |= self.compactions[-1]
        self.has_unproved_compaction = True

    def their_row(self, is_newer: bool = False, **values: Any) -> Row:
        number = next(self.their_numbers)
        row = {"id": -number, "seq": NEWER_THAN_SOURCE + number if is_newer else -number, "plays": 1, "country": "xx", "dt": "theirs"}
        return row | values

    def apply(self, policy: Policy) -> None:
        self.is_source_protected |= "mask" in self.policy.rules
        self.policy = policy
        path = self.node.folder / "policy.json"
        path.write_text(json.dumps(policy.document()))
        if "pending" in self.run("apply", str(path), "-o", "json").expect(0).json():
            # The command also approves the first plans that the change leads to.
            if self.run("approve", "--policy", NAME, "--yes", "-o", "json").expect(0).json()["done"]:
                self.note("approval")
            self.note("version approved")
            self.approved_rules = policy.rules

    def status(self, table: str = SOURCE) -> Json:
        items: list[Json] = self.node.run("list", "-o", "json").expect(0).json()["items"]
        tables = [item["dataset"] for item in items]
        is_as_expected = tables.count(table) == 1 and set(tables) <= {SOURCE, *self.other_migrations}
        require(is_as_expected, f"there are migrations of {tables}")
        return items[tables.index(table)]

    def rounds(self) -> dict[int, str]:
        return {row["number"]: row["summary"] for row in self.node.run("rounds", SOURCE, "-o", "json").expect(0).json()}

    def settle(self, may_ask: bool = False, table: str = SOURCE) -> Json:
        """Waits until the migration is idle or stopped, approves where it `may_ask`, and returns its status."""
        status: Json = {}

        def is_idle() -> bool:
            nonlocal status
            status = self.status(table)
            follow = status.get("follow") or {}
            if status["phase"] == "approval":
                has_reason = may_ask or self.may_ask_about_keys() or self.may_ask_about_source(status)
                require(has_reason, f"it asks for an approval without a reason: {follow.get('question')}")
                self.run("approve", table, "--yes").expect(0)
                self.note("approval")
                return False
            if status["phase"] == "paused" and status["problem"] == "RULE_INAPPLICABLE" and self.their_leaving_keys():
                raise KeysProtected
            is_busy = follow.get("step") or follow.get("task") or follow.get("syncsRequested") != follow.get("syncsAnswered")
            return status["phase"] in (*STOPPED, "rolled_back") or (status["phase"] == "committed" and not is_busy)

        wait_until(is_idle, "the migration to be idle")
        return status

    def leaving_keys(self) -> set[int]:
        """The keys of an upsert's rows that the source no longer gives."""
        if self.policy.if_exists != "upsert":
            return set()
        written, _ = replace(self.model, policy=self.policy, files=self.source.files).transform(self.source.files)
        return {row["id"] for row in self.model.ours} - {row["id"] for row in written}

    def their_leaving_keys(self) -> set[int]:
        return self.leaving_keys() & {row["id"] for row in self.model.displaced}

    def may_ask_about_keys(self) -> bool:
        """After a compaction by others, an upsert cannot prove that a leaving key is its own."""
        return bool(self.compactions) and bool(self.leaving_keys()) and not self.their_leaving_keys()

    def may_ask_about_source(self, status: Json) -> bool:
        """After a rejection or a mask, new rules may need an approver even if the policy asks for none."""
        return bool(status.get("awaitedTeams")) and self.is_source_protected

    def restore_their_keys(self) -> None:
        """Follows the advice of an upsert that has refused to delete keys."""
        self.note("upsert refused to delete their keys")
        self.put_their_keys_back()
        self.sync(resume=True, may_ask=True)

    def decline_to_delete_their_keys(self) -> None:
        """After a compaction, an upsert cannot tell that a leaving key is theirs. It asks, and the right answer is no."""
        question = self.status()["follow"].get("question") or ""
        require("may delete rows that the table had before" in question, f"it asks something else: {question}")
        self.run("reject", SOURCE, "--yes").expect(0)
        self.is_source_protected = True
        self.note("upsert asked before deleting their keys")
        self.put_their_keys_back()
        if self.status()["phase"] in STOPPED:
            self.run("retry", SOURCE).expect(0)
        self.sync(may_ask=True)

    def put_their_keys_back(self) -> None:
        keys = sorted(self.their_leaving_keys())
        self.judge()
        self.source.write(self.source.tables[0], self.source.new_partition(), [self.source.plain_row() | {"id": key} for key in keys])

    def is_caught_up(self, answer: Answer, held: frozenset[Partition]) -> bool:
        """Whether `sync --wait` has left nothing to do. While partitions are held, its exit code is 3 even so."""
        if not held:
            return answer.code == 0
        answer.expect(1, 3)
        status = self.status()
        return answer.code == 3 and status["phase"] == "committed" and not status["follow"].get("behind")

    def catch_up(self, held: frozenset[Partition]) -> None:
        answer = self.run("sync", SOURCE, "--wait")
        require(self.is_caught_up(answer, held), f"the table is still behind: {answer}")

    def stable_files(self, name: str | None = None) -> list[LiveFile]:
        """The data files of a table that is in step. A sync first does the compaction that the poll after a restart would do."""
        if self.policy.follow_every and self.policy.compacts_early and time.monotonic() < self.first_poll_until:
            self.catch_up(self.model.held)
        self.rounds_at_listing = max(self.rounds(), default=0)
        return self.lake.files(name)

    def yield_to_compaction(self) -> None:
        """Ends a move whose files Skein has compacted meanwhile, as an engine gives up a conflicting commit.

        `stable_files` cannot prevent that if a round may replace the whole table, as in an upsert. A sync then skips the compaction,
        and only a poll that finds no change does it.
        """
        self.catch_up(self.model.held)
        rounds = self.rounds()
        is_compacted = any(rounds[number].startswith("compacted") for number in rounds if number > self.rounds_at_listing)
        require(is_compacted, f"files have left the table without a compaction: {rounds}")
        self.note("conflict with Skein's compaction")
        self.judge()

    def shared_files(self, dt: str) -> list[SourceFile]:
        """The files of a folder's partition that the table has adopted, and still refers to."""
        files = [file for file in self.adopted if file.dt == dt and file in self.source.files]
        paths = self.lake.paths() if files else set()
        return [file for file in files if self.source.path(file) in paths]

    def refers_to_lost_file(self) -> bool:
        """Whether the table still has an adopted file that the source has overwritten or deleted."""
        lost = {self.source.path(file) for file in self.adopted if file not in self.source.files}
        return bool(lost & self.lake.paths())

    def is_shared_and_held(self, dt: str) -> bool:
        """No round follows a change of such a partition, so the table would lose the files that it has adopted."""
        return bool(self.model.held) and any(self.model.partition(file) in self.model.held for file in self.shared_files(dt))

    def may_wait_for_other_spec(self) -> bool:
        """Whether a change of the source can be tied to a held partition because the source has several partition specs."""
        model = self.model
        if not self.source.has_had_other_specs:
            return False

        def may_share_file(one: Partition, other: Partition) -> bool:
            return can_share_rows(one[:1], other[:1]) or {one, other} <= self.batched  # The first field is `dt`.

        tied = closure(model.held & model.partitions(), model.partitions(), may_share_file) | model.held
        moves = [set(ends) for ends in model.possible_moves(self.source.files)]
        changed = model.changed_partitions(self.source.files) - model.held
        may_return = any(can_share_rows(held, one) for held in model.held for one in changed)
        return may_return or bool(changed & tied) or any(ends & tied and ends & changed for ends in moves)

    def require_running(self, status: Json) -> None:
        require(status["phase"] == "committed", f"it is {status['phase']} with {status['problem']}")

    def verify(self, *expected: str, options: tuple[str, ...] = ()) -> str:
        answer = self.run("verify", SOURCE, *options, "-o", "json").expect(0, 3)
        found = answer.json()["tables"][0]["verification"]
        result: str = found["result"]
        require(result in expected, f"`{' '.join(answer.words)}` should say {' or '.join(expected)}, and says: {found['summary']}")
        answer.expect(0 if result == "equal" else 3)
        require(found.get("window") == self.policy.window_sql, f"the verification names the window {found.get('window')}")
        self.note(f"verification: {result}")
        return result

    def verify_healthy(self, *options: str) -> None:
        """A held partition that the source has come back to is equal, unless its files were touched."""
        if "--quick" in options and self.may_have_missed_rows and not self.model.held:
            self.upsert_over_missed_rows()
        expected = ["behind"] if self.model.held else []
        if not self.model.changed_partitions(self.source.files):
            expected.append("equal")
        self.verify(*expected, options=options)

    def upsert_over_missed_rows(self) -> None:
        """A quick verification reads no keys, so rows of others that an upsert has not seen leave it behind until the next sync."""
        self.may_have_missed_rows = False
        found = self.run("verify", SOURCE, "--quick", "-o", "json").expect(0, 3).json()["tables"][0]["verification"]
        if found["result"] == "equal":
            return
        is_explained = found["result"] == "behind" and "since the last upsert" in found["summary"]
        require(is_explained, f"only the rows of others are new, but the quick verification says: {found['summary']}")
        self.note("upsert behind the rows of others")
        self.catch_up(self.model.held)
        self.judge()
        self.last_round = None

    def publish(self, approvals: int = 0) -> None:
        """Sees a first copy through that `apply` or `retry` has begun. `approvals` counts those before that command."""
        after = self.model.after_round(self.policy, self.source)
        self.may_have_missed_rows = False
        if self.disturbance is Disturbance.KILL:
            self.run_disturbed("wait", NAME, outcomes=[self.model, after])
        self.run("wait", NAME).expect(0, 3)
        self.require_running(self.settle(may_ask=self.policy.needs_approval))
        # The approval of a followed table is of its rules, so it may outlast a rollback.
        if self.policy.needs_approval and not (self.policy.follow_every and approvals):
            require(self.effects["approval"] > approvals, "it is published without an approval")
        if self.policy.follow_every and self.policy.compacts_early:
            # The first poll compacts, and would replace the files that the next move has chosen.
            self.run("sync", SOURCE, "--wait").expect(0)
        self.first_files = list(self.source.files)
        self.batched = set() if self.policy.follow_every else after.partitions()
        self.compactions = []
        self.has_unproved_compaction = False
        # Only the writers of folders delete or overwrite a file.
        self.adopted = list(self.source.files) if self.policy.strategy == "adopt" and not self.policy.has_commits else []
        self.last_round = None
        self.judge([after])

    def sync(self, *, resume: bool = False, may_ask: bool = False, changes_columns: bool = False) -> None:
        """Brings the table in step. Held partitions excuse a pause, and so does a compaction that can no longer be proved."""
        before = self.model
        after = (replace(before, held=frozenset()) if resume else before).after_round(self.policy, self.source)
        has_new_rules = self.policy.rules != before.policy.rules
        has_new_columns = after.columns != before.columns
        dropped = before.partitions() - after.partitions()
        is_policy_changed = has_new_rules or self.policy.tables != before.policy.tables or self.policy.window != before.policy.window
        accepts_columns = self.policy.follow_every and self.policy.adds_new_columns and after.columns > before.columns
        asks_for_columns = has_new_columns and not accepts_columns
        needs_approval = self.policy.needs_approval and not (has_new_rules and self.policy.rules == self.approved_rules)
        must_ask = asks_for_columns or (needs_approval and has_new_rules)
        may_ask = may_ask or must_ask or len(dropped) > 1 or (self.policy.needs_approval and is_policy_changed)
        may_ask = may_ask or (has_new_columns and bool(self.policy.if_exists))
        # Under another spec, the files of one `dt` can be several partitions, or the last one of their spec.
        may_ask = may_ask or (self.source.has_had_other_specs and not set(before.files) <= set(after.files))
        may_be_tied = self.policy.may_tie_partitions() or self.may_wait_for_other_spec()
        may_lag = bool(after.held) and (is_policy_changed or has_new_columns or changes_columns or may_be_tied)
        split_moves = before.moves_across(after.held, self.source.files)
        their_keys = set() if after.held else self.their_leaving_keys()
        approvals = self.effects["approval"]
        self.may_have_missed_rows = False

        if resume:
            self.run("resume", SOURCE).expect(0)
            self.note("resume")
        # Overwriting an adopted file makes the table unreadable until the round.
        is_readable = all(file in self.source.files for file in self.adopted)
        outcomes = [before] if split_moves else [before, after]
        answer = self.run_disturbed("sync", SOURCE, "--wait", outcomes=outcomes if is_readable else None, may_lag=may_lag)
        if answer is None or not self.is_caught_up(answer, after.held):
            status = self.settle(may_ask)
            had_reason = self.effects["approval"] > approvals or status["phase"] in STOPPED
            unexplained = None if had_reason else answer
            if unexplained:
                # A round first takes the partitions that can go on. Only the next one pauses for the others.
                unexplained.expect(3 if may_lag else 0)
            if status["phase"] == "committed":
                answer = self.run("sync", SOURCE, "--wait")
                if not self.is_caught_up(answer, after.held):
                    status = self.settle(may_ask)
                    if status["phase"] == "committed":
                        self.catch_up(after.held)
            if may_lag and status["phase"] == "paused" and status["problem"] == "LAGGING":
                self.note("pause for rows that moved between specs" if split_moves else "pause for held partitions")
                self.judge([before, self.part_of_round()])
                if asks_for_columns and self.model.columns != before.columns:
                    require(self.effects["approval"] > approvals, "new columns arrived without an approval")
                self.sync(resume=True, may_ask=may_ask)
                return
            if status["problem"] == "TARGET_MODIFIED" and self.has_unproved_compaction and self.refers_to_lost_file():
                self.repair_compaction(after, may_ask)
                require(not asks_for_columns or self.effects["approval"] > approvals, "new columns arrived without an approval")
                return
            require(not unexplained, f"it is behind, and does not pause: {unexplained}")
            self.require_running(status)
        require(not split_moves, f"it does not pause although rows have moved to or from a held partition: {split_moves}")
        self.judge([after])
        self.has_unproved_compaction = False
        require(not their_keys, f"the upsert has deleted the table's own keys {their_keys}")
        only_checks = all(RULES[name].only_checks for name in self.policy.rules - before.policy.rules)
        if asks_for_columns or (must_ask and not only_checks):
            require(self.effects["approval"] > approvals, "new rules or columns arrived without an approval")

        changed = frozenset(before.changed_partitions(after.files))
        self.last_round = None
        has_new_rows = difference(before.rows(), after.rows())
        if changed and has_new_rows and not (resume or is_policy_changed or has_new_columns):
            number = max(number for number, summary in self.rounds().items() if not summary.startswith("compacted"))
            self.last_round = LastRound(number, before, changed)

    def repair_compaction(self, after: Model, may_ask: bool) -> None:
        """The proof of a compaction needs an adopted file that the source has lost. A repair must bring the table in step."""
        self.note("pause for a compaction beside a lost adopted file")
        self.verify("equal", "behind", options=("--repair",))
        self.run("sync", SOURCE, "--wait").expect(0, 3)
        self.require_running(self.settle(may_ask))
        self.catch_up(after.held)
        self.judge([after], with_history=False)
        self.has_unproved_compaction = False
        self.last_round = None

    def sync_must_stop(self, code: str, may_ask: bool = False) -> None:
        answer = self.run_disturbed("sync", SOURCE, "--wait")
        if answer is None and self.settle(may_ask)["phase"] == "committed":
            answer = self.run("sync", SOURCE, "--wait")
        if answer:
            answer.expect(1, 3)
        status = self.settle(may_ask)
        require(
            status["phase"] in STOPPED and status["problem"] == code, f"expected {code}, but it is {status['phase']}: {status['problem']}"
        )
        self.note(f"stop with {code}")

    # The judge

    def require_all_files(self) -> None:
        lost = self.lake.lost_files()
        require(not lost, f"published files were deleted: {', '.join(map(str, lost[:3]))}")

    def part_of_round(self) -> Model:
        """Of the outcomes of a round that held partitions have cut short, the one that is closest to the table."""
        rows = self.lake.rows()
        rejects = self.lake.rows(self.policy.rejects)
        return self.model.part_of_round(
            self.policy, self.source.files, lambda outcome: distance(rows, outcome.rows()) + distance(rejects, outcome.rejects)
        )

    def match(self, rows: Rows, outcomes: list[Model], when: str) -> Model:
        """Returns the first outcome that has these rows, apart from those that others wrote during the command."""
        concurrent = {row["seq"] for row in self.concurrent_rows}
        rows = [row for row in rows if row["seq"] not in concurrent]
        for outcome in outcomes:
            if not difference(rows, outcome.rows()):
                return outcome
        raise Fault(f"the target differs from the model {when}: {difference(rows, outcomes[-1].rows())}")

    def judge(self, outcomes: list[Model] | None = None, *, with_history: bool = True, with_rejects: bool = True) -> None:
        """The target must equal one of the outcomes, which becomes the model. Snapshots on the way must be whole, too."""
        outcomes = outcomes or [self.model]
        rows = self.lake.rows()
        model = self.match(rows, outcomes, "now")
        snapshots = self.lake.snapshots()
        # Commits of an Iceberg or Delta source need not settle, so the poll after a start can take some changes of a move.
        with_history &= not (self.policy.follow_every and self.policy.has_commits)
        for snapshot in snapshots[:-1]:
            if with_history and snapshot not in self.judged_snapshots:
                self.match(self.lake.rows(snapshot=snapshot), [self.model, model], f"in snapshot {snapshot}")
        self.judged_snapshots.update(snapshots)
        self.model = replace(model, theirs=model.theirs + self.concurrent_rows)
        self.concurrent_rows = []
        why = difference(rows, self.model.rows())
        require(not why, f"rows that others wrote during the command: {why}")
        if with_rejects and "rejects" in self.policy.rules:
            why = difference(self.lake.rows(self.policy.rejects), model.rejects)
            require(not why, f"the rejects differ from the model: {why}")
        if model.files:
            table = self.lake.load()
            columns = {*self.policy.target_columns(), *model.columns, *self.their_columns}
            found = table.schema().column_names
            require(set(map(self.policy.names.modelled, found)) == columns, f"the target has the columns {found}")
            notes = {table.properties.get("owners.note"), table.schema().find_field(self.policy.names.country).doc}
            require(notes == {self.annotation}, f"the owners' property and comment were {self.annotation!r}, and are {notes}")
