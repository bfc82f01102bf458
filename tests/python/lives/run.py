"""Runs random lives of a table on real nodes, and judges each step by an independent model of the manual.

A seed fixes the policy, the data and the moves. The moment at which a kill or another writer meets a command also depends on timing.
"""

import argparse
import json
import logging
import os
import shutil
import sys
import tempfile
import traceback
import warnings
from collections import Counter
from concurrent.futures import ProcessPoolExecutor
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial
from multiprocessing import get_context
from pathlib import Path
from random import Random

from lake import FilesReplaced
from ledgers import lose_state, use_second_ledger
from life import Disturbance, KeysProtected, Life
from moves import MOVES, Move, begin, end
from policy import SOURCE, Policy
from rig import Fault, Node
from windows import WINDOW_MOVES, draw_first_window


@dataclass(frozen=True)
class Outcome:
    holds: bool
    report: str
    counts: dict[str, Counter[str]]


def draw_disturbance(random: Random) -> Disturbance | None:
    return random.choices([None, Disturbance.KILL, Disturbance.COMMIT], [13, 3, 4])[0]


def make(life: Life, move: Move, title: str) -> None:
    life.log.append(f"{title} {move.__name__}")
    try:
        move(life)
    except KeysProtected:
        life.restore_their_keys()
    except FilesReplaced:
        life.yield_to_compaction()
    life.require_all_files()


def play(life: Life, seed: int, has_windows: bool) -> None:
    plan = Random(f"{seed} moves")
    moves = plan.choices(list(MOVES), list(MOVES.values()), k=plan.randint(9, 14))
    second_ledger_after = Random(f"{seed} ledgers").randint(0, len(moves))
    window_plan = Random(f"{seed} window moves")
    for number, move in enumerate([begin, *moves, end]):
        # A generator for each move, so that an outcome that depends on timing does not shift later draws.
        life.random = Random(f"{seed} move {number}")
        life.window_random = Random(f"{seed} window {number}")
        life.disturbance = draw_disturbance(plan)
        if move is begin and life.disturbance is Disturbance.COMMIT:
            life.disturbance = None
        make(life, move, f"{number}.")
        if number == second_ledger_after:
            use_second_ledger(life)
        if has_windows and move is not end and window_plan.random() < 0.4:
            life.disturbance = draw_disturbance(window_plan)
            make(life, window_plan.choices(list(WINDOW_MOVES), list(WINDOW_MOVES.values()))[0], f"{number}a.")
    lose_state(life)


def live(options: argparse.Namespace, seed: int) -> Outcome:
    # pyiceberg's threads share one evaluator of manifests, and then miss files that a commit removes.
    os.environ["PYICEBERG_MAX_WORKERS"] = "1"
    warnings.filterwarnings("ignore", module="pyiceberg")
    logging.getLogger("pyiceberg").setLevel(logging.ERROR)
    folder = Path(tempfile.mkdtemp(prefix=f"skein-life-{seed}-")).resolve()
    node = Node(options.programs.resolve(), folder, granularity="tiny" if seed % 2 else "normal")
    policy = Policy.draw(Random(f"{seed} policy"))
    windows = Random(f"{seed} windows")
    has_windows = windows.random() < 0.4 and policy.allows_window()
    if has_windows:
        policy = replace(policy, window=draw_first_window(windows))
    life = Life(node, policy, Random(seed))
    failure = None
    try:
        play(life, seed, has_windows)
    except Exception as error:  # A reader that fails on Skein's table is a finding too.
        failure = str(error) if isinstance(error, Fault) else traceback.format_exc(limit=-6)
        with suppress(Fault):
            failure += "\n" + node.run("show", SOURCE, "--verbose").stdout.partition("\nTIME ")[0]
    finally:
        node.kill()
        if not options.keep:
            shutil.rmtree(folder, ignore_errors=True)

    lines = [f"seed {seed} {'FAILS' if failure else 'holds'}: {', '.join([*policy.kinds(), *sorted(policy.rules)])}"]
    if failure or options.verbose:
        lines += [json.dumps(policy.document()["spec"]), *life.log]
    if failure:
        lines += [
            f"FAULT: {failure}",
            f"replay: {sys.executable} {sys.argv[0]} --programs {options.programs} --from {seed} --lives 1 --keep",
        ]
    if options.keep:
        lines.append(f"kept in {folder}")
    counts = {"kinds": Counter(policy.kinds()), "rules": Counter(life.model.policy.rules), "moves": life.effects}
    return Outcome(not failure, "\n".join(lines), counts)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--programs", type=Path, required=True, metavar="DIR", help="the folder with skein and skein-node")
    parser.add_argument("--from", dest="first", type=int, default=0, metavar="SEED", help="the first seed")
    parser.add_argument("--lives", type=int, default=1, metavar="N", help="how many seeds to run")
    parser.add_argument("--jobs", type=int, default=1, metavar="J", help="how many lives run at once")
    parser.add_argument("--verbose", action="store_true", help="print the moves of lives that hold, too")
    parser.add_argument("--keep", action="store_true", help="keep each life's folder")
    parser.add_argument("--must-fail", metavar="WORDS", help="for a known-bad variant: succeed only if a life fails with these words")
    options = parser.parse_args()
    if options.lives < 1 or options.jobs < 1:
        parser.error("--lives and --jobs must be at least 1")

    seeds = range(options.first, options.first + options.lives)
    totals: dict[str, Counter[str]] = {}
    failed = {}
    with ProcessPoolExecutor(options.jobs, get_context("spawn")) as pool:
        run = pool.map if options.jobs > 1 else map
        for seed, outcome in zip(seeds, run(partial(live, options), seeds)):
            print(outcome.report, flush=True)
            for title, counts in outcome.counts.items():
                totals.setdefault(title, Counter()).update(counts)
            if not outcome.holds:
                failed[seed] = outcome.report
    for title, counts in totals.items():
        print(f"\n{title}: {', '.join(f'{name} {count}' for name, count in sorted(counts.items()))}")
    print(f"\n{len(seeds) - len(failed)} of {len(seeds)} lives hold" + (f"; failed seeds: {list(failed)}" if failed else ""))
    if options.must_fail:
        return 0 if any(options.must_fail in report for report in failed.values()) else 1
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
