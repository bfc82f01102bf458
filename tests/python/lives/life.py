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
from model import NEWER_THAN_SOURCE, Model, difference
from policy import NAME, RULES, SOURCE, Json, Policy, Row, Rows
from rig import Answer, Fault, Node, require, wait_until
from source import Source

STOPPED = ("paused", "quarantined")
# A node polls each followed table within a minute of its start, however rare the policy's polls are.
FIRST_POLL_SECONDS = 70


class Disturbance(Enum):
    KILL = "kill"
    COMMIT = "commit of others"


@dataclass(frozen=True)
class LastRound:
    number: int
    before: Model
    partitions: frozenset[str]


class Life:
    def __init__(self, node: Node, policy: Policy, random: Random) -> None:
        self.node = node
        self.policy = policy  # as applied
        self.random = random
        self.lake = Lake(node.lake, policy)
        self.source = Source(node.warehouse, self.lake, policy)
        self.model = Model(policy)
        self.disturbance: Disturbance | None = None  # for the next command that can take one
        self.last_round: LastRound | None = None  # while the model knows what rolling it back means
        self.adopted = list(self.source.files)
        self.first_files = list(self.source.files)  # those of the first copy
        self.their_columns: frozenset[str] = frozenset()  # those that an existing table has kept after a rollback
        self.annotation: str | None = None
        self.has_rewritten_their_file = False  # which an upsert cannot undo
        self.first_poll_until = 0.0
        self.judged_snapshots: set[int] = set()
        self.concurrent_rows: Rows = []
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

    def run_disturbed(self, *words: str, outcomes: list[Model] | None = None) -> Answer | None:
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
                self.match(self.lake.rows(), outcomes, "with the node dead")
            self.node.start()
            self.first_poll_until = time.monotonic() + FIRST_POLL_SECONDS
            return None
        with ThreadPoolExecutor(1) as pool:
            answer = pool.submit(self.run, *words)
            time.sleep(delay / 2)
            self.commit_harmlessly()
            return answer.result()

    def commit_harmlessly(self) -> None:
        """A commit of others whose result is the same before and after any commit of Skein."""
        if self.policy.if_exists:
            rows = [self.their_row()]
            self.lake.commit([], self.lake.write(rows))
            self.concurrent_rows += rows
        else:
            self.annotate()

    def annotate(self) -> None:
        self.annotation = f"note {next(self.their_numbers)}"
        self.lake.annotate(self.annotation)

    def their_row(self, is_newer: bool = False, **values: Any) -> Row:
        number = next(self.their_numbers)
        row = {"id": -number, "seq": NEWER_THAN_SOURCE + number if is_newer else -number, "plays": 1, "country": "xx", "dt": "theirs"}
        return row | values

    def apply(self, policy: Policy) -> None:
        self.policy = policy
        path = self.node.folder / "policy.json"
        path.write_text(json.dumps(policy.document()))
        self.run("apply", str(path)).expect(0)

    def status(self) -> Json:
        items: list[Json] = self.node.run("list", "-o", "json").expect(0).json()["items"]
        require(len(items) == 1, f"there are {len(items)} migrations")
        return items[0]

    def rounds(self) -> dict[int, str]:
        return {row["number"]: row["summary"] for row in self.node.run("rounds", SOURCE, "-o", "json").expect(0).json()}

    def settle(self, may_ask: bool = False) -> Json:
        """Waits until the migration is idle or stopped, approves where it `may_ask`, and returns its status."""
        status: Json = {}

        def is_idle() -> bool:
            nonlocal status
            status = self.status()
            follow = status.get("follow") or {}
            if status["phase"] == "approval":
                require(may_ask, f"it asks for an approval without a reason: {follow.get('question')}")
                self.run("approve", SOURCE, "--yes").expect(0)
                self.note("approval")
                return False
            is_busy = follow.get("step") or follow.get("task") or follow.get("syncsRequested") != follow.get("syncsAnswered")
            return status["phase"] in (*STOPPED, "rolled_back") or (status["phase"] == "committed" and not is_busy)

        wait_until(is_idle, "the migration to be idle")
        return status

    def stable_files(self, name: str | None = None) -> list[LiveFile]:
        """The data files of a table that is in step. A sync first does the compaction that the poll after a restart would do."""
        if self.policy.follow_every and self.policy.compacts_early and time.monotonic() < self.first_poll_until:
            self.run("sync", SOURCE, "--wait").expect(0)
        return self.lake.files(name)

    def is_shared_and_held(self, dt: str) -> bool:
        """No round follows a change of such a partition, so the table would lose the files that it has adopted."""
        return self.model.partition(dt) in self.model.held and any(file.dt == dt for file in self.adopted)

    def require_running(self, status: Json) -> None:
        require(status["phase"] == "committed", f"it is {status['phase']} with {status['problem']}")

    def verify(self, *expected: str, options: tuple[str, ...] = ()) -> str:
        answer = self.run("verify", SOURCE, *options, "-o", "json").expect(0, 3)
        found = answer.json()["tables"][0]["verification"]
        result: str = found["result"]
        require(result in expected, f"`{' '.join(answer.words)}` should say {' or '.join(expected)}, and says: {found['summary']}")
        answer.expect(0 if result == "equal" else 3)
        self.note(f"verification: {result}")
        return result

    def verify_healthy(self, *options: str) -> None:
        """A held partition that the source has come back to is equal, unless its files were touched."""
        expected = ["behind"] if self.model.held else []
        if not self.model.changed_partitions(self.source.files):
            expected.append("equal")
        self.verify(*expected, options=options)

    def publish(self) -> None:
        """Sees a first copy through that `apply` or `retry` has begun."""
        after = self.model.after_round(self.policy, self.source)
        approvals = self.effects["approval"]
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
        self.adopted = list(self.source.files) if self.policy.strategy == "adopt" else []
        self.last_round = None
        self.judge([after])

    def sync(self, *, resume: bool = False, may_ask: bool = False) -> None:
        """Brings the table in step. Only held partitions excuse a pause, and they are then released."""
        before = self.model
        after = (replace(before, held=frozenset()) if resume else before).after_round(self.policy, self.source)
        has_new_rules = self.policy.rules != before.policy.rules
        has_new_columns = after.columns != before.columns
        dropped = {before.partition(file.dt) for file in before.files} - {before.partition(file.dt) for file in after.files}
        is_policy_changed = has_new_rules or self.policy.tables != before.policy.tables
        accepts_columns = self.policy.follow_every and self.policy.adds_new_columns and after.columns > before.columns
        asks_for_columns = has_new_columns and not accepts_columns
        must_ask = asks_for_columns or (self.policy.needs_approval and has_new_rules)
        may_ask = may_ask or must_ask or len(dropped) > 1 or (self.policy.needs_approval and is_policy_changed)
        may_ask = may_ask or (has_new_columns and bool(self.policy.if_exists))
        # Under another spec, the files of one `dt` can be several partitions, or the last one of their spec.
        may_ask = may_ask or (self.source.has_had_other_specs and not set(before.files) <= set(after.files))
        may_lag = bool(after.held) and (is_policy_changed or has_new_columns or self.policy.may_tie_partitions())
        approvals = self.effects["approval"]

        if resume:
            self.run("resume", SOURCE).expect(0)
            self.note("resume")
        # Overwriting an adopted file makes the table unreadable until the round.
        is_readable = all(file in self.source.files for file in self.adopted)
        answer = self.run_disturbed("sync", SOURCE, "--wait", outcomes=[before, after] if is_readable else None)
        if answer is None or answer.code != 0:
            status = self.settle(may_ask)
            had_reason = self.effects["approval"] > approvals or status["phase"] in STOPPED
            if answer and not had_reason:
                answer.expect(0)
            if status["phase"] == "committed":
                answer = self.run("sync", SOURCE, "--wait")
                if answer.code != 0:
                    status = self.settle(may_ask)
                    if status["phase"] == "committed":
                        self.run("sync", SOURCE, "--wait").expect(0)
            if may_lag and status["phase"] == "paused" and status["problem"] == "LAGGING":
                self.note("pause for held partitions")
                self.judge([before, *before.parts_of_round(self.policy, self.source.files)])
                self.sync(resume=True)
                return
            self.require_running(status)
        self.judge([after])
        only_checks = all(RULES[name].only_checks for name in self.policy.rules - before.policy.rules)
        if asks_for_columns or (must_ask and not only_checks):
            require(self.effects["approval"] > approvals, "new rules or columns arrived without an approval")

        changed = frozenset(before.changed_partitions(after.files))
        self.last_round = None
        has_new_rows = difference(before.rows(), after.rows())
        if changed and has_new_rows and not (resume or is_policy_changed or has_new_columns):
            number = max(number for number, summary in self.rounds().items() if not summary.startswith("compacted"))
            self.last_round = LastRound(number, before, changed)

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
