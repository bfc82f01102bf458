"""The rehearsal itself: what the people do, and what goes wrong on the way."""

from __future__ import annotations

import json
import os
import re
import shutil
import time
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path

import generate
import judge
import network
from documents import Json
from jobs import Jobs
from legacy import Legacy
from meter import Meter, Usage
from nodes import DATA, FIXED_NODES, MOST_NODES, Datacentre
from people import WATCHER, Act, People, Purpose, output
from services import LAKE, Services
from teams import EVENTS, PLAYLISTS, PROBATION_SECONDS, TEAMS, Team
from waiting import Stuck, say, until

POLL_SECONDS = 2
# After an outage, the manual allows five minutes until the work continues.
STALL_SECONDS = 330
NAMING_SECONDS = 90
WATCHING_SECONDS = 20
NOT_CUT_OVER = 3


@dataclass(frozen=True)
class Settings:
    folder: Path
    programs: Path
    is_packaged: bool
    generator: Path
    data: Path
    tables: int
    gigabytes: float
    outage_seconds: int


@dataclass
class Fault:
    what: str
    # A line of `skein status` names the fault if it matches this.
    pattern: str
    published_before: int
    began: float = field(default_factory=time.monotonic)
    # Counts from the fault's beginning until the status names it.
    named_after_seconds: float | None = None
    line: str = ""


@dataclass
class Outcome:
    load_before: float
    version: str = ""
    failures: list[str] = field(default_factory=list)
    faults: list[Fault] = field(default_factory=list)
    acts: list[Act] = field(default_factory=list)
    step_seconds: dict[str, float] = field(default_factory=dict)
    stopped_seconds: dict[str, float] = field(default_factory=dict)
    usage: dict[str, Usage] = field(default_factory=dict)
    traffic: dict[str, Counter[str]] = field(default_factory=dict)
    tables: int = 0
    source_bytes: int = 0
    hosts: int = 0
    rows: int = 0


def published(status: Json) -> int:
    return int(status["phases"].get("committed", 0))


class Story:
    def __init__(self, settings: Settings, legacy: Legacy, outcome: Outcome) -> None:
        self.settings = settings
        self.legacy = legacy
        self.outcome = outcome
        self.meter = Meter()
        self.datacentre = Datacentre(settings.folder / "hosts", settings.programs, legacy.services, settings.tables, self.meter)
        patience_seconds = STALL_SECONDS + settings.tables + 120 * settings.gigabytes
        self.people = People(settings.folder / "office", settings.programs, patience_seconds)
        self.jobs = {team.name: Jobs(legacy, team, settings.folder / "jobs") for team in TEAMS.values()}
        self.lasting: list[Fault] = []

    def fail(self, failure: str) -> None:
        say(f"FAILED: {failure}")
        self.outcome.failures.append(failure)

    def await_status(self, what: str, holds: Callable[[Json], bool]) -> None:
        """Waits for as long as the work makes progress, and no table needs a person."""
        progress = None
        progressed_at = time.monotonic()
        while not holds(status := self.people.read("status")):
            if status["phases"].get("paused") or status["phases"].get("quarantined"):
                raise Stuck(f"A table needs a person, before {what}.")
            latest = (published(status), status["phases"].get("approval"), status["batchesDone"])
            if latest != progress:
                progress = latest
                progressed_at = time.monotonic()
            if time.monotonic() - progressed_at > STALL_SECONDS:
                raise Stuck(f"Nothing has moved for {STALL_SECONDS} s, before {what}.")
            time.sleep(POLL_SECONDS)
        say(what)

    def await_published(self, share: float) -> None:
        tables = round(share * self.outcome.tables)
        self.await_status(f"{tables:,} tables are published", lambda status: published(status) >= tables)

    def most_nodes(self) -> int:
        return max(int(point["nodes"]) for point in self.people.read("fleet", "demand")["curve"])

    def begin_fault(self, what: str, pattern: str) -> Fault:
        fault = Fault(what, pattern, published(self.people.read("status")))
        say(f"FAULT: {what}")
        self.outcome.faults.append(fault)
        self.lasting.append(fault)
        return fault

    def is_named(self, fault: Fault) -> bool:
        causes = self.people.screen("status").replace(". Also, ", "\n").splitlines()
        lines = [cause.strip() for cause in causes if re.search(fault.pattern, cause)]
        if lines and fault.named_after_seconds is None:
            fault.named_after_seconds = time.monotonic() - fault.began
            fault.line = lines[0]
            say(f"status: {fault.line}")
        return bool(lines)

    def watch(self, fault: Fault, at_least_seconds: float, at_most_seconds: float) -> None:
        """Lets a fault last. At the end, the status must name it, and every other fault that still lasts."""
        while (elapsed := time.monotonic() - fault.began) < at_most_seconds:
            if self.is_named(fault):
                if elapsed >= at_least_seconds:
                    break
            elif fault.named_after_seconds is not None:
                self.fail(f"After {elapsed:.0f} s, the status stopped saying that {fault.what}.")
                fault.named_after_seconds = None
            time.sleep(POLL_SECONDS)
        for lasting in self.lasting:
            if not self.is_named(lasting):
                status = self.people.screen("status")
                self.fail(f"{elapsed:.0f} s after {fault.what}, the status does not say that {lasting.what}:\n{status}")

    def await_end(self, fault: Fault) -> None:
        self.lasting.remove(fault)
        until(f"the status no longer says that {fault.what}", lambda: not self.is_named(fault), STALL_SECONDS)

    def found_fleet(self) -> None:
        first = self.datacentre.boot()
        self.people.administer(first.host, "fleet", "init", "--dir", "/var/lib/skein", "--listen", "0.0.0.0:7400",
                               "--fleet-listen", "0.0.0.0:7401", "--advertise", "skein-1:7401", "--zone", "rack-1")
        self.datacentre.complete_first_config(first)
        first.start()
        until("the first node answers", lambda: self.people.on_host(first.host, "fleet", "show").returncode == 0, 60)
        for _ in range(FIXED_NODES - 1):
            node = self.datacentre.boot()
            self.datacentre.configure(node)
            node.start("skein-1:7401", self.people.administer(first.host, "fleet", "token").strip())
        rights = {WATCHER: ["--role", "viewer"]}
        for team in TEAMS.values():
            # The submitter is an approver too, so that only the rule of the second person stops her.
            rights[team.submitter] = ["--role", "operator", "--role", "approver", "--team", team.name]
            rights[team.approver] = ["--role", "approver", "--team", team.name]
        for person, options in rights.items():
            (self.people.folder / f"{person}.token").write_text(self.people.administer(first.host, "token", "create", person, *options))
        shutil.copy(first.host.file(f"{DATA}/ca.pem"), self.people.folder)
        until("skein-2 answers", lambda: self.people.attempt(WATCHER, "whoami").returncode == 0, 60)
        until("three nodes vote", lambda: len(self.people.read("fleet", "show")["voters"]) == FIXED_NODES, 90)
        self.people.administer(first.host, "connections", "check", "legacy")
        self.people.administer(first.host, "connections", "check", "lake", "--database", EVENTS.database)
        self.outcome.version = self.people.read("status")["version"]

    def plan(self) -> None:
        for team in TEAMS.values():
            file = f"{team.database}.yaml"
            (self.people.folder / file).write_text(json.dumps(team.policy(len(self.legacy.of(team.database))), indent=1))
            self.people.act(team.submitter, Purpose.SET_UP, "apply", file, "--no-wait")
        self.await_status("all plans await approval", lambda status: status["phases"].get("approval") == self.outcome.tables)

    def approve(self) -> None:
        for person in (EVENTS.submitter, PLAYLISTS.approver):
            ended = self.people.attempt(person, "approve", EVENTS.policy_name, "--yes")
            if ended.returncode == 0 or self.people.read("status")["phases"].get("approval") != self.outcome.tables:
                raise Stuck(f"The approval of {EVENTS.policy_name} by {person} was not refused:\n{ended.stdout}{ended.stderr}")
        for team in TEAMS.values():
            self.people.act(team.approver, Purpose.APPROVAL, "approve", team.policy_name, "--yes")

    def lose_first_node(self) -> None:
        fault = self.begin_fault("the first node is lost", "node skein-1 does not answer")
        self.datacentre.power_off("skein-1")
        self.watch(fault, WATCHING_SECONDS, NAMING_SECONDS)

    def misconfigure(self) -> None:
        node = self.datacentre.nodes["skein-3"]
        self.datacentre.configure(node, f"{LAKE}-test")
        node.restart()
        fault = self.begin_fault("skein-3 has a wrong warehouse", r"skein-3\b.*\blake\b|\blake\b.*skein-3\b")
        self.watch(fault, WATCHING_SECONDS, NAMING_SECONDS)
        self.people.record("admin", Purpose.WRONG_CONFIGURATION, "corrects node.yaml on skein-3, and restarts the node")
        self.datacentre.configure(node)
        node.restart()
        self.await_end(fault)

    def lose_store(self) -> None:
        fault = self.begin_fault("the store is away", r"connections? (lake|legacy)\b.*unavailable")
        network.disconnect("store")
        self.watch(fault, self.settings.outage_seconds, self.settings.outage_seconds)
        network.connect("store")
        say("the store is back")
        self.await_end(fault)

    def copy(self) -> None:
        self.approve()
        until(f"the fleet has grown to {MOST_NODES} nodes", lambda: self.most_nodes() >= MOST_NODES, NAMING_SECONDS)
        self.await_published(0.05)
        self.lose_first_node()
        self.await_published(0.15)
        self.misconfigure()
        self.await_published(0.3)
        self.lose_store()
        self.await_published(1)

    def cut_over(self, team: Team) -> None:
        policy = ("cutover", "--policy", team.policy_name)
        request = json.loads(self.people.act(team.submitter, Purpose.CUT_OVER, *policy, "--yes", "-o", "json", code=NOT_CUT_OVER))
        self.people.act(team.approver, Purpose.APPROVAL, "approve", team.policy_name, "--yes")
        number = str(request["number"])
        output(self.people.attempt(team.submitter, "cutovers", number, "--wait"), NOT_CUT_OVER)
        if (cutover := self.people.read("cutovers", number))["waitsFor"] != "confirm":
            raise Stuck(f"The cut-over does not ask to stop the writers: {cutover['summary']}")
        self.jobs[team.name].stop()
        stopped_at = time.monotonic()
        self.people.act(team.submitter, Purpose.CUT_OVER, *policy, "--confirm")
        self.outcome.stopped_seconds[team.name] = time.monotonic() - stopped_at
        self.jobs[team.name].write_new_tables()

    def write_late(self) -> None:
        source = self.jobs[EVENTS.name].write_late()
        fault = self.begin_fault(f"a forgotten job has written {source.name}", rf"{re.escape(source.name)}: rows are missing")
        self.watch(fault, 0, NAMING_SECONDS)
        self.people.act(EVENTS.submitter, Purpose.LATE_WRITE, "sync", source.name, "--late")
        self.await_end(fault)

    def retire(self) -> None:
        time.sleep(PROBATION_SECONDS)
        for team in TEAMS.values():
            answer = self.people.act(team.submitter, Purpose.RETIREMENT, "retire", "--policy", team.policy_name, "--yes", "-o", "json")
            for table in json.loads(answer)["tables"]:
                if table.get("withheld") or not table.get("statements"):
                    self.fail(f"Skein advises no removal of {table['dataset']}: {table.get('withheld')}")
        if (retired := self.people.read("status")["retired"]) != self.outcome.tables:
            self.fail(f"{retired:,} of {self.outcome.tables:,} tables are retired.")

    def play(self) -> None:
        self.found_fleet()
        for name, process in self.legacy.services.processes.items():
            self.meter.watch(name, process.pid)
        self.meter.start()
        before = self.legacy.services.traffic()
        steps: dict[str, Callable[[], None]] = {
            "planning": self.plan,
            "copying, with three faults": self.copy,
            "cut-over of the events": lambda: self.cut_over(EVENTS),
            "late write": self.write_late,
            "cut-over of the playlists": lambda: self.cut_over(PLAYLISTS),
            "probation and retirement": self.retire,
        }
        for name, step in steps.items():
            began = time.monotonic()
            step()
            self.outcome.step_seconds[name] = time.monotonic() - began
        self.outcome.usage = self.meter.stop()
        self.outcome.traffic = {service: counters - before[service] for service, counters in self.legacy.services.traffic().items()}

    def diagnose(self) -> None:
        for node in list(self.datacentre.nodes.values()):
            lines = node.log.read_text(errors="replace").splitlines() if node.log.exists() else []
            say(f"the end of {node.log}:\n" + "\n".join(line[:400] for line in lines[-8:]))
        for words in (["status"], ["fleet", "show"], ["inbox", "--all"], ["cutovers"]):
            say(f"skein {' '.join(words)}:\n{self.people.screen(*words)[:4000]}")

    def close(self) -> None:
        self.outcome.acts = self.people.acts
        self.outcome.hosts = self.datacentre.started
        self.datacentre.close()
        for jobs in self.jobs.values():
            jobs.stop()


def rehearse(settings: Settings) -> Outcome:
    outcome = Outcome(load_before=os.getloadavg()[0])
    network.create(settings.folder)
    databases = [generate.events(settings.data, settings.gigabytes), generate.playlists(settings.data, settings.generator, settings.tables)]
    say("starting the metastore, the store and the catalog")
    services = Services(settings.folder / "services")
    say("loading the old warehouse")
    legacy = Legacy(services, databases)
    legacy.load()
    outcome.tables = len(legacy.sources)
    story = Story(settings, legacy, outcome)
    is_complete = False
    try:
        story.play()
        is_complete = True
    except Stuck as stuck:
        story.fail(str(stuck))
        story.diagnose()
    finally:
        story.close()
    outcome.source_bytes = legacy.bytes()
    if is_complete:
        say("checking the new tables and the sources")
        verdict = judge.check_tables(legacy)
        outcome.rows = verdict.rows
        outcome.failures += verdict.failures + legacy.changes()
    services.stop()
    return outcome
