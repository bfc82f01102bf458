"""The moves of a life whose policy has, gains or loses a window. They draw only from `Life.window_random`.

The partitions that other moves add are called p0, p1 and so on, and begin inside every window. Older ones are called o0, o1 and so on.
"""

from collections.abc import Callable
from dataclasses import replace
from random import Random

from life import STOPPED, KeysProtected, Life
from policy import SOURCE, Rows, Window
from rig import require, wait_until

OLDER_PARTITIONS = 3


def draw_first_window(random: Random) -> Window:
    return random.choices([Window(), Window(since="p"), Window(since=f"o{OLDER_PARTITIONS - 1}")], [3, 5, 2])[0]


def rows_across_border(life: Life, table: str) -> Rows:
    """Rows that would replace or repeat rows inside the window, if a rule could see them."""
    random = life.window_random
    inside = [file.rows[0] for file in life.source.files if file.table == table and file.rows]
    repeated = random.sample(inside, min(2, len(inside)))
    rows = life.source.draw_rows(random) + [life.source.plain_row() | {"id": row["id"]} for row in repeated]
    # A checksum decides between equal rows of one key, and the model has none.
    has_keys = "keepOne" in life.policy.rules or life.policy.if_exists == "upsert"
    return rows if has_keys else rows + repeated


def write_across_border(life: Life, dt: str) -> None:
    table = life.window_random.choice(life.source.tables)
    rows = rows_across_border(life, table)
    with life.source.whole():
        life.source.write(table, dt, rows)


def add_older_partitions(life: Life) -> None:
    for number in range(OLDER_PARTITIONS):
        write_across_border(life, f"o{number}{life.policy.names.suffix}")


def outside_partitions(life: Life) -> list[str]:
    return sorted({file.dt for file in life.source.outside})


def set_window(life: Life, window: Window) -> None:
    life.source.set_window(window)
    life.apply(replace(life.policy, window=window))


def change_outside(life: Life) -> None:
    """A job adds to, overwrites or drops a partition outside the window. The table must not notice."""
    if not life.source.outside:
        return
    dt = life.window_random.choice(outside_partitions(life))
    change = life.window_random.choice(["late file", "late file", "overwrite", "drop"])
    if change != "late file":
        with life.source.whole():
            life.source.drop(dt)
    if change != "drop":
        write_across_border(life, dt)
    life.note(f"{change} outside the window", dt)
    life.verify_healthy(*life.window_random.choice([(), ("--quick",)]))
    life.sync()


def widen(life: Life) -> None:
    if not life.source.outside:
        return
    window = life.policy.window
    dt = life.window_random.choice(outside_partitions(life))
    life.note("window widened", dt)
    set_window(life, Window(min(window.since, dt), window.gaps - {dt}))
    life.sync()


def remove_window(life: Life) -> None:
    if not life.policy.window_sql:
        return
    life.note("window removed")
    set_window(life, Window())
    life.sync()


def await_question(life: Life) -> None:
    """The round of a narrower window must ask, whatever the policy says about approvals, and change nothing until then."""
    words = ("sync", SOURCE, "--wait")
    answer = life.run_disturbed(*words, outcomes=[life.model]) or life.run(*words)
    answer.expect(1, 3)
    wait_until(lambda: life.status()["phase"] in ("approval", *STOPPED), "the question about the narrower window")
    status = life.status()
    life.judge()
    if status["problem"] == "RULE_INAPPLICABLE" and life.their_leaving_keys():
        raise KeysProtected
    require(status["phase"] == "approval", f"it should ask, but is {status['phase']} with {status['problem']}")
    question = status["follow"].get("question")
    require("outside the window" in str(question), f"the question is not about the window: {question}")


def narrow(life: Life) -> None:
    source = life.source
    if len(source.partitions()) <= 2 or not source.spec or not all(file.partition for file in source.files):
        return
    if life.model.held:
        life.sync(resume=True)
    random = life.window_random
    earlier = life.policy.window
    oldest, second, *_ = source.partitions()
    if oldest < "p" and random.random() < 0.5:
        window = replace(earlier, since=min(second, "p"))
    else:
        window = replace(earlier, gaps=earlier.gaps | {random.choice(source.partitions())})
    life.note("window narrowed" if life.policy.window_sql else "window added", window.sql("dt"))
    set_window(life, window)
    await_question(life)
    if random.random() < 0.65:
        life.sync(may_ask=True)
        return
    life.run("reject", SOURCE, "--yes").expect(0)
    life.is_source_protected = True
    life.note("narrower window rejected")
    life.judge()
    phase = life.status()["phase"]
    require(phase == "paused", f"after the rejection it is {phase}")
    set_window(life, earlier)
    life.run("retry", SOURCE).expect(0)
    life.sync()


def cutover_request(life: Life, *choice: str) -> list[str]:
    return ["cutover", *choice, "--yes", *(["--window-only"] if life.policy.window_sql else [])]


def require_cutover_refused(life: Life) -> None:
    answer = life.run("cutover", SOURCE, "--yes").expect(1)
    require("--window-only" in answer.stdout + answer.stderr, f"the refusal has another reason: {answer}")
    life.note("cut-over refused: a window")


def write_late_outside(life: Life) -> bool:
    """A forgotten job writes outside the window after the cut-over, which must raise the alert. Returns whether it has."""
    if not life.source.outside or life.window_random.random() < 0.6:
        return False
    write_across_border(life, life.window_random.choice(outside_partitions(life)))
    life.note("late write outside the window")
    wait_until(lambda: life.status()["problem"] == "LATE_WRITE", "the alert for a late write outside the window")
    life.run("sync", SOURCE, "--late").expect(1)
    life.judge()
    return True


WINDOW_MOVES: dict[Callable[[Life], None], int] = {change_outside: 3, widen: 3, narrow: 5, remove_window: 1}
