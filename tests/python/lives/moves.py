"""The moves of a life. Each leaves the table in step with the model; one that does not apply returns without a note.

To add a move, write a function and give it a weight in `MOVES`.
"""

import shutil
import time
from collections.abc import Callable, Iterable
from dataclasses import dataclass, replace

from lake import FilesReplaced, LiveFile
from life import Disturbance, KeysProtected, Life
from model import WHOLE_TABLE, Model, difference, is_theirs
from policy import NAME, RULES, SOURCE, Row, Rows
from rig import Answer, require, wait_until
from source import SHARED_KEYS, Partition, SourceFile, can_share_rows
from windows import add_older_partitions, cutover_request, require_cutover_refused, write_late_outside

Move = Callable[[Life], None]


# Changes of the source, without a round


def add_partition(life: Life, rows: Rows | None = None) -> str:
    dt = life.source.new_partition()
    life.source.write(life.random.choice(life.source.tables), dt, rows or life.source.draw_rows(life.random))
    life.note("add partition", dt)
    return dt


def add_late_file(life: Life) -> None:
    """Repeats rows of the partition, or has only a row that the filters remove: 100 % of this round, but not of the table."""
    file = life.random.choice(life.source.files)
    filtered = life.source.plain_row() | {"plays": 0, "country": "us"}
    life.source.write(file.table, file.dt, life.random.choice([[filtered], [*life.source.draw_rows(life.random), *file.rows]]))
    life.note("late file", file.dt)


def overwrite_partition(life: Life, dt: str | None = None) -> None:
    dt = dt or life.random.choice(life.source.partitions())
    if life.is_shared_and_held(dt):
        return  # `lose_held_files` draws this, because the caller expects a readable table.
    for table in life.source.drop(dt):
        life.source.write(table, dt, life.source.draw_rows(life.random))
    life.note("overwrite partition", dt)


def drop_partition(life: Life) -> None:
    if len(life.source.partitions()) <= 2:
        add_partition(life)
        return
    dt = life.random.choice(life.source.partitions())
    if life.is_shared_and_held(dt):
        return
    life.source.drop(dt)
    life.note("drop partition", dt)


def delete_source_row(life: Life) -> None:
    files = life.source.written_with(life.random.choice(life.source.files))
    rows = [(file, row) for file in files for row in file.rows]
    if len(rows) < 8:  # Their bad rows must stay within the tolerances.
        add_partition(life)
        return
    by_equality = life.random.random() < 0.5 and life.policy.is_from_iceberg
    file, row = life.random.choice(rows[1:])
    life.source.delete(file, row["seq"], by_equality)
    life.note("equality delete" if by_equality else "position delete", file.dt)


def change_source(life: Life) -> None:
    changes: list[Callable[[Life], object]] = [add_partition, add_late_file, overwrite_partition, drop_partition]
    if life.policy.has_commits:
        changes += [delete_source_row] * 3
    life.random.choice(changes)(life)


# Rounds


def begin(life: Life) -> None:
    policy = life.policy
    if policy.has_earlier_spec:
        life.source.change_spec(life.random.choice(life.source.other_specs()))
    for _ in range(policy.tables):
        life.source.add_table(life.random)
    if policy.has_earlier_spec:
        life.source.change_spec(life.source.first_spec)
    for _ in range(3):
        life.source.write(life.random.choice(life.source.tables), life.source.new_partition(), life.source.draw_rows(life.random))
    if policy.window_sql:
        add_older_partitions(life)
    if policy.if_exists:
        life.lake.create(policy.target, policy.names.schema(policy.target_columns(), "cast" in policy.rules), policy.target_partition)
        add_their_rows(life)
    life.node.start()
    life.apply(policy)
    life.publish()


def sync_changes(life: Life) -> None:
    for _ in range(life.random.randint(1, 3)):
        change_source(life)
    life.sync()


def pile_up(life: Life) -> None:
    """Small rounds leave enough files in one partition for the compaction before a hand-over."""
    file = life.random.choice(life.source.files)
    for _ in range(4):
        life.source.write(file.table, file.dt, life.source.draw_rows(life.random))
        life.sync()
    life.note("small rounds", file.dt)


def verify_changes(life: Life) -> None:
    add_partition(life)
    life.verify(*(["equal"] if verification_syncs(life) and not life.model.held else ["behind"]), options=life.random.choice([(), ("--quick",)]))
    life.sync()
    life.last_round = None


def verification_syncs(life: Life) -> bool:
    is_adopted = life.policy.strategy == "adopt" and not life.policy.has_commits
    return bool(is_adopted and life.policy.follow_every)


def verify_unchanged(life: Life) -> None:
    life.verify_healthy(*life.random.choice([(), ("--quick",)]))
    life.judge()


def touch_file(life: Life) -> None:
    file = life.random.choice(life.source.files)
    life.source.touch(file)
    life.note("touch file", file.dt)
    life.sync()


def poll(life: Life) -> None:
    """A change arrives without a command."""
    if not life.policy.follow_every:
        return
    release_if_tied(life)
    add_partition(life)
    await_poll(life)
    life.sync()


def await_poll(life: Life, may_ask: bool = False) -> None:
    policy = life.policy
    life.apply(replace(policy, follow_every="1s"))
    after = life.model.after_round(life.policy, life.source)

    def has_arrived() -> bool:
        life.require_running(life.settle(may_ask))
        return not difference(life.lake.rows(), after.rows())

    wait_until(has_arrived, "a poll")
    life.apply(policy)
    life.judge([after], with_history=False)
    life.note("poll")


def unfollow(life: Life) -> None:
    """A table that is left out keeps its rows, and catches up when it is followed again."""
    if not life.policy.follow_every:
        return
    life.run("unfollow", SOURCE).expect(0)
    add_partition(life)
    life.run(*cutover_request(life, "--policy", NAME)).expect(1)
    life.judge()
    life.run("unfollow", SOURCE, "--undo").expect(0)
    life.note("unfollow")
    life.sync()


def add_column(life: Life) -> None:
    release_whole_table(life)
    life.source.add_column()
    life.source.write(SOURCE, life.random.choice(life.source.partitions()), life.source.draw_rows(life.random))
    add_partition(life)
    life.note("new column")
    life.sync()


def spare_columns(life: Life, table: str, count: int) -> list[str]:
    """Returns published columns that no rule uses, and adds them first if need be."""
    release_whole_table(life)
    while len(spare := [column for column in life.source.columns(table) if column in life.source.new_columns]) < count:
        add_column(life)
    return life.random.sample(spare, count)


def drop_column(life: Life) -> None:
    """One table drops a column. The target keeps it if another table of the merge has it, or if it was inferred from files."""
    table = life.random.choice(life.source.tables)
    [column] = spare_columns(life, table, 1)
    life.note("dropped column", column)
    if not life.policy.has_commits:
        life.source.new_columns.remove(column)
        for dt in sorted({file.dt for file in life.source.files if column in file.rows[0]}):
            overwrite_partition(life, dt)
        life.sync()
        return
    if life.policy.if_exists:
        resume(life)  # The manual does not say which of two stops comes first.
    undo = life.source.drop_column(table, column)
    is_gone = column not in life.source.declared_columns()
    if is_gone and life.policy.if_exists == "upsert":
        # The upsert would erase the values of a column that only the target has.
        life.sync_must_stop("RULE_INAPPLICABLE", may_ask=True)
        life.judge()
        undo()
        life.run("retry", SOURCE).expect(0)
    elif is_gone and life.policy.if_exists:
        life.their_columns |= {column}  # An existing table keeps its schema, and Skein's rows have nulls in the column.
    life.sync(may_ask=True, changes_columns=True)
    life.last_round = None


def swap_columns(life: Life) -> None:
    table = life.random.choice(life.source.tables)
    left, right = spare_columns(life, table, 2)
    life.source.swap_columns(table, left, right)
    life.note("swapped columns", (table, left, right))
    if life.random.random() < 0.5:
        add_partition(life)
    life.sync(may_ask=life.policy.has_commits, changes_columns=life.policy.has_commits)
    life.last_round = None


def change_spec(life: Life) -> None:
    if life.policy.is_from_iceberg:
        switch_to_spec(life, life.random.choice(life.source.other_specs()))


def switch_to_spec(life: Life, spec: tuple[str, ...]) -> None:
    """An Iceberg source gets another partition spec. A policy that keeps the source's partitioning stops until it names one."""
    life.source.change_spec(spec)
    life.note("new spec while held" if life.model.held else "new spec", spec)
    add_late_file(life)
    policy = life.policy
    if not (policy.if_exists or policy.is_repartitioned() or policy.names_partitioning):
        life.sync_must_stop("RULE_INAPPLICABLE")
        life.judge()
        life.apply(replace(policy, names_partitioning=True))
    life.sync(may_ask=policy.needs_approval)
    life.last_round = None


def move_rows(life: Life) -> None:
    """The source rewrites files of an earlier spec. It prefers those whose rows leave or enter a held partition, or one beside it."""
    if not life.policy.is_from_iceberg:
        return

    def outdated() -> list[SourceFile]:
        return [file for file in life.source.files if tuple(dict(file.partition)) != life.source.spec]

    def near_held() -> list[SourceFile]:
        return [file for file in outdated() if any(can_share_rows((("dt", file.dt),), held) for held in life.model.held)]

    if not (near_held() if life.model.held else outdated()):
        change_spec(life)
    if not outdated():
        return
    first = life.random.choice(near_held() or outdated())
    others = [file for file in outdated() if file.table == first.table and file is not first and life.random.random() < 0.3]
    life.source.rewrite([first, *others])
    life.note("rows move while held" if life.model.held else "rows move", [file.partition for file in [first, *others]])
    if life.random.random() < 0.5:
        change_source(life)
    life.sync()


def add_rule(life: Life) -> None:
    names = [name for name, rule in RULES.items() if rule.can_come_later and life.policy.allows(name) and name not in life.policy.rules]
    if not names:
        return
    release_whole_table(life)
    name = life.random.choice(names)
    if name == "mask":
        add_mask(life)
        return
    life.note(f"new rule: {name}")
    if life.random.random() < 0.5:
        change_source(life)
    life.apply(replace(life.policy, rules=life.policy.rules | {name}))
    life.sync()


def add_mask(life: Life) -> None:
    """The mask needs no sync, and removes the history. The model has no pause for the clear files of other writers."""
    life.sync()
    life.require_all_files()
    if not life.lake.has_only_skeins_files() or life.model.held:
        return
    life.note("new rule: mask")
    life.apply(replace(life.policy, rules=life.policy.rules | {"mask"}))
    life.require_running(life.settle(may_ask=True))
    life.lake.forget_history()
    life.judge([life.model.after_round(life.policy, life.source)])
    life.last_round = None
    require(len(life.lake.snapshots()) <= 1, "the table keeps snapshots from before its mask")


def join_table(life: Life) -> None:
    policy = life.policy
    if policy.strategy != "merge":
        return
    if policy.migrates_later_tables_alone():
        migrate_later_table(life)
        return
    release_whole_table(life)
    life.source.add_table(life.random)
    life.source.write(life.source.tables[-1], life.source.new_partition(), life.source.draw_rows(life.random))
    life.note("table joins")
    life.policy = replace(policy, tables=policy.tables + 1)
    way = life.random.choice(["apply", "sync", "poll"])
    if way == "apply":
        life.apply(life.policy)
    elif way == "poll" and policy.follow_every and not life.model.held:
        await_poll(life, may_ask=policy.needs_approval)
    else:
        life.verify("behind", options=life.random.choice([(), ("--quick",)]))
    life.sync()


def migrate_later_table(life: Life) -> None:
    """A later table of a merge gets its own migration into the same table. That is then rolled back, because the model follows one."""
    table = f"old.t_later{len(life.other_migrations)}"
    life.other_migrations.add(table)
    life.source.create_table(table)
    life.source.write(table, life.random.choice([life.source.new_partition(), life.source.files[0].dt]), life.source.draw_rows(life.random))
    expected = life.model.rows_after_another_migration([file for file in life.source.files if file.table == table])
    refusals = set()
    if "rejects" in life.policy.rules:
        refusals.add("TARGET_EXISTS")  # The first migration has the name of the table of rejects.
    if life.policy.if_exists == "upsert" and (life.model.columns | life.their_columns) - set(life.source.columns(table)):
        refusals.add("RULE_INAPPLICABLE")  # The upsert would erase the values of a column that only the target has.
    life.apply(life.policy)
    status = life.settle(may_ask=life.policy.needs_approval, table=table)
    if refusals:
        require(status["problem"] in refusals, f"expected one of {refusals}, but it is {status['phase']}: {status['problem']}")
        life.note(f"later table refused with {status['problem']}")
        life.run("cancel", table, "--yes").expect(0)
    else:
        life.require_running(status)
        life.note("later table with its own migration")
        check_and_roll_back(life, table, expected)
    life.source.remove_table(table)
    life.judge(with_history=False)
    life.verify_healthy()
    life.last_round = None


def check_and_roll_back(life: Life, table: str, expected: Rows) -> None:
    """A second migration that displaces rows of the first makes that one differ, until it is rolled back."""
    why = difference(life.lake.rows(), expected)
    require(not why, f"the target differs from the model after the second migration: {why}")
    life.run("verify", table).expect(0)
    is_displaced = any(row not in expected for row in life.model.ours)
    if is_displaced:
        life.verify("differs")
    life.run("rollback", table, "--yes").expect(0)
    require(life.settle(table=table)["phase"] == "rolled_back", "the second migration is not rolled back")
    if is_displaced:
        life.run("resume", SOURCE).expect(0)


def load_bad_rows(life: Life) -> None:
    """The round must stop, readers keep the old rows, and it goes on once the source is mended."""
    rules = life.policy.rules
    flood = 4 * sum(len(file.rows) for file in life.source.files + life.model.files)
    loads: list[tuple[bool, str, Row, int]] = [
        ("check" in rules, "CHECK_FAILED", {"plays": 5000}, 1),
        ("row check" in rules and "rejects" not in rules, "CHECK_FAILED", {"country": "zz"}, 1),
        ("cast" in rules and "rejects" not in rules, "CAST_FAILED", {"amount": "many"}, 1),
        ({"cast", "rejects"} <= rules, "TOLERANCE_EXCEEDED", {"amount": "many"}, flood),
        ({"filter", "tolerance"} <= rules, "TOLERANCE_EXCEEDED", {"plays": 0}, flood),
    ]
    possible = [load for load in loads if load[0]]
    if not possible:
        return
    release_if_tied(life)
    _, code, values, count = life.random.choice(possible)
    dt = add_partition(life, [life.source.plain_row() | values for _ in range(count)])
    life.note("bad rows", values)
    # A word widens the inferred column of a CSV table to strings. That needs an approval, and only then does the cast fail.
    widens_column = life.policy.text_format == "csv" and "amount" in values
    life.sync_must_stop(code, may_ask=widens_column)
    life.judge()
    overwrite_partition(life, dt)
    life.run("retry", SOURCE).expect(0)
    life.sync()


# Rollbacks


def resume(life: Life) -> None:
    if life.model.held:
        life.sync(resume=True)


def release_whole_table(life: Life) -> None:
    if WHOLE_TABLE in life.model.held:
        resume(life)


def release_if_tied(life: Life) -> None:
    """For moves that need a round to run, which held partitions could prevent."""
    if life.policy.may_tie_partitions() or life.source.has_had_other_specs or WHOLE_TABLE in life.model.held:
        resume(life)


@dataclass(frozen=True)
class Refusal:
    reason: str
    code: str
    phrase: str = ""  # tells apart the reasons that have one code

    def explains(self, answer: Answer) -> bool:
        return answer.code == 1 and self.code in str(answer) and self.phrase in str(answer)


def rollback_refusals(life: Life, partitions: frozenset[Partition], earlier: Model, after: Model) -> list[Refusal]:
    """The refusals that the manual allows for this partial rollback."""
    policy = life.policy
    model = life.model
    restored = [file for file in earlier.files if model.partition(file) in partitions]
    # Partitions that stay as they are, although they were different in the earlier state.
    left_behind = model.changed_partitions(earlier.files) - partitions
    is_removal = not earlier.files
    # The strictest tolerance lets the rules take 60 % of the rows.
    exceeds_tolerance = policy.rules & {"tolerance", "rejects"} and len(after.ours) < 0.4 * sum(len(file.rows) for file in after.files)
    files = [model.partitions_of(file.rows) for file in life.lake.files() + life.lake.files(policy.rejects)]
    shares_file = any(inside & partitions and inside - partitions for inside in files)
    shares_first_file = not policy.follow_every and policy.target_partition != "dt" and set(restored) & set(life.first_files)
    # Skein can tell the files of a batch apart only by one partitioning that the source and the target have in common.
    shares_batch = life.source.has_had_other_specs and life.batched & partitions and life.batched & left_behind
    # Skein proves the files that others rewrote in one target partition together, and does not know which has which rows.
    shares_compaction = policy.target_partition != "dt" and any(inside & partitions and inside - partitions for inside in life.compactions)
    overlaps = not is_removal and any(can_share_rows(one, other) for one in partitions for other in left_behind)
    returning = [row for row in model.displaced if row not in earlier.displaced]
    doubles_key = replace(earlier, theirs=model.theirs + returning).has_key_twice()
    conditions: dict[Refusal, object] = {
        Refusal("an adopted file is overwritten", "STAGED_FILE_CHANGED"): set(restored) & set(life.adopted) - set(life.source.files),
        Refusal("a rule ties partitions", "WRONG_PHASE", "ties it to"): policy.ties_partitions() and left_behind,
        Refusal("a partition of another spec has changed too", "WRONG_PHASE", "of another partition spec"): overlaps,
        Refusal("a file has other partitions", "WRONG_PHASE", "also hold rows of"): shares_file or shares_first_file or shares_batch,
        Refusal("others have compacted it with other partitions", "WRONG_PHASE", "also hold rows of"): shares_compaction,
        Refusal("a check would fail", "CHECK_FAILED"): "check" in policy.rules and not after.ours,
        Refusal("a tolerance would fail", "TOLERANCE_EXCEEDED"): exceeds_tolerance,
        Refusal("deleted rows would come back", "TARGET_MODIFIED"): life.has_rewritten_their_file,
        Refusal("a key would be there twice", "TARGET_MODIFIED", "would leave a key twice"): doubles_key,
        Refusal("a file has rows of others", "WRONG_PHASE", "rows of their own"): life.has_rewritten_their_file,
    }
    return [refusal for refusal, holds in conditions.items() if holds]


def roll_back_part(life: Life, partitions: frozenset[Partition], earlier: Model, *options: str) -> None:
    outcomes = life.model.after_partial_rollback(partitions, earlier)
    refusals = rollback_refusals(life, partitions, earlier, outcomes[0])
    split_moves = earlier.moves_across(partitions, life.model.files)
    words = ("rollback", SOURCE, *options, "--yes")
    answer = life.run_disturbed(*words, outcomes=[life.model, *outcomes])
    if answer is None and life.settle().get("follow", {}).get("held", 0) == len(life.model.held):
        answer = life.run(*words)
    status = life.settle()
    life.require_running(status)
    life.last_round = None
    if answer and answer.code != 0:
        reasons = [refusal.reason for refusal in refusals if refusal.explains(answer)]
        require(reasons, f"the manual allows {[refusal.reason for refusal in refusals] or 'no refusal'} here, but {answer}")
        life.note(f"rollback refused: {reasons[0]}", answer)
        life.judge()
        return
    require(not split_moves, f"the rollback takes only one end of a move between specs: {split_moves}")
    life.note(f"rollback {'--remove' if '--remove' in options else options[0]}", sorted(partitions))
    life.judge(outcomes)
    require(status["follow"]["held"] == len(life.model.held), f"{status['follow']['held']} partitions are held, not {len(life.model.held)}")
    life.run("wait", NAME).expect(3)
    change_while_held(life, partitions)


def change_while_held(life: Life, partitions: frozenset[Partition]) -> None:
    if life.policy.is_from_iceberg and life.random.random() < 0.6:
        move_rows(life)
        return
    dts = sorted({file.dt for file in life.source.files if life.model.partition(file) in partitions})
    if not dts or life.random.random() < 0.5:
        return
    dt = life.random.choice(dts)
    if life.is_shared_and_held(dt):
        lose_held_files(life, dt)
        return
    overwrite_partition(life, dt)
    life.note("change while held")
    life.sync()


def lose_held_files(life: Life, dt: str) -> None:
    """A job overwrites adopted files of a held partition. The verification must say so, and releasing the partition mends the table."""
    for table in life.source.drop(dt):
        life.source.write(table, dt, life.source.draw_rows(life.random))
    life.note("adopted files of a held partition are overwritten", dt)
    life.verify("differs")
    life.run("resume", SOURCE).expect(0)  # This only ends the pause.
    life.sync(resume=True)
    life.verify_healthy()


def roll_back_change(life: Life) -> None:
    if not life.last_round:
        disturbance = life.disturbance
        life.disturbance = None
        sync_changes(life)
        life.disturbance = disturbance
    last = life.last_round
    if not last:
        return
    one = life.random.choice(sorted(last.partitions))
    if one == WHOLE_TABLE or life.random.random() < 0.5:
        roll_back_part(life, last.partitions, last.before, "--round", str(last.number))
        return
    partitions = life.random.choice([frozenset([one]), with_same_dt(one, last.partitions)])
    roll_back_part(life, partitions, last.before, *life.source.partition_options(partitions))


def with_same_dt(one: Partition, partitions: Iterable[Partition]) -> frozenset[Partition]:
    return frozenset(other for other in partitions if other[:1] == one[:1])


def remove_partition(life: Life) -> None:
    named = sorted(life.model.partitions() - life.model.held - {WHOLE_TABLE})
    if named:
        partitions = with_same_dt(life.random.choice(named), named)
        roll_back_part(life, partitions, Model(life.policy), *life.source.partition_options(partitions), "--remove")


def copy_if_adoption_is_refused(life: Life) -> None:
    """Adopted files are not rewritten, so a policy that names another partitioning than the source's present one must copy."""
    status = life.settle(may_ask=life.policy.needs_approval)
    if status["problem"] != "RULE_INAPPLICABLE":
        return
    life.note("adoption refused: another partitioning")
    life.apply(replace(life.policy, strategy="auto"))
    if life.settle(may_ask=life.policy.needs_approval)["phase"] == "quarantined":
        life.run("retry", SOURCE).expect(0)


def fill_empty_tables(life: Life) -> None:
    """A folder without files has no columns, so a first copy must stop until the folder has a file again."""
    empty = sorted(set(life.source.tables) - {file.table for file in life.source.files})
    if life.policy.has_commits or not empty:
        return
    status = life.settle()
    require(status["problem"] == "NO_SCHEMA", f"{empty} have no files, but it is {status['phase']} with {status['problem']}")
    life.note("first copy refused: a table has no files")
    for table in empty:
        life.source.write(table, life.source.new_partition(), life.source.draw_rows(life.random))
    life.run("retry", SOURCE).expect(0)


def roll_back_table(life: Life) -> None:
    if life.has_rewritten_their_file or life.model.after_whole_rollback().has_key_twice():
        refusal = life.run("rollback", SOURCE, "--yes").expect(1)
        require("TARGET_MODIFIED" in str(refusal), f"the refusal has another reason: {refusal}")
        life.require_running(life.settle())
        life.note("whole rollback refused")
        life.judge()
        return
    after = life.model.after_whole_rollback()
    if not life.policy.if_exists and life.disturbance is Disturbance.COMMIT:
        life.disturbance = None  # The owners cannot annotate a table that is gone.
    answer = life.run_disturbed("rollback", SOURCE, "--yes", outcomes=[life.model, after])
    if answer is None and life.settle()["phase"] == "committed":
        answer = life.run("rollback", SOURCE, "--yes")
    if answer:
        answer.expect(0)
    status = life.settle()
    require(status["phase"] == "rolled_back", f"after a rollback it is {status['phase']} with {status['problem']}")
    if life.policy.if_exists:
        life.their_columns |= life.model.columns
    else:
        life.annotation = None
    life.judge([after])
    life.note("whole rollback")
    change_source(life)
    approvals = life.effects["approval"]
    life.run("retry", SOURCE).expect(0)
    fill_empty_tables(life)
    lacking = life.their_columns - life.model.after_round(life.policy, life.source).columns
    if lacking and life.policy.if_exists == "upsert":
        # The upsert would erase the values of a column that only the table has, so the owners must drop that column.
        status = life.settle()
        require(status["problem"] == "RULE_INAPPLICABLE", f"the upsert should be refused, but it is {status['phase']}")
        life.note("upsert refused: a column of the owners")
        for column in sorted(lacking):
            life.lake.load().update_schema().delete_column(column).commit()
        life.their_columns -= lacking
        life.run("retry", SOURCE).expect(0)
    if life.policy.strategy == "adopt" and life.policy.names_partitioning:
        copy_if_adoption_is_refused(life)
    life.publish(approvals)


# Damage, and other writers


def files_of_skein(life: Life, name: str | None = None) -> list[LiveFile]:
    """Files that have only rows of the migration, of partitions that are not held, and that are not the source's."""

    def is_free(rows: Rows) -> bool:
        return not any(map(is_theirs, rows)) and not life.model.partitions_of(rows) & life.model.held

    return [file for file in life.stable_files(name) if file.rows and is_free(file.rows) and life.node.lake in file.path.parents]


def repair_may_ask(life: Life) -> bool:
    """An upsert cannot compare the keys of a damaged file, so it asks whenever source files have left."""
    return life.policy.if_exists == "upsert" and bool(life.compactions) and bool(life.model.shrunk_partitions(life.source.files))


def repair(life: Life) -> None:
    """A repair copies the damaged partitions from the present source, and may leave other changes to the next round."""
    after = life.model.after_round(life.policy, life.source)
    words = ("verify", SOURCE, "--repair")
    if life.disturbance is Disturbance.KILL:
        life.run_disturbed(*words)
        life.settle(repair_may_ask(life))
    if repair_may_ask(life):
        life.run(*words)
        life.settle(may_ask=True)
    is_behind = life.model.held or life.model.changed_partitions(life.source.files)
    result = life.verify(*(["equal", "behind"] if is_behind else ["equal"]), options=("--repair",))
    life.lake.rows()
    if result == "behind":
        life.catch_up(after.held)
    else:
        require(not after.changed_partitions(life.source.files), "the verification says equal while held partitions differ")
    life.judge([after], with_history=False)
    life.last_round = None
    life.note("repair")


def damage_file(life: Life) -> None:
    release_if_tied(life)
    name = life.policy.rejects if life.model.rejects and life.random.random() < 0.3 else None
    files = files_of_skein(life, name)
    if not files:
        return
    path = life.random.choice(files).path
    data = path.read_bytes()
    if life.random.random() < 0.5:
        life.lake.delete(path)
        life.note("deleted file", path)
    else:
        path.write_bytes(data[:20] + bytes(byte ^ 0xFF for byte in data[20:60]) + data[60:])
        life.note("damaged file", path)
    if path not in life.lake.paths(name):
        path.write_bytes(data)
        raise FilesReplaced
    if life.random.random() < 0.5:
        change_source(life)
        life.note("damage with a changed source")
    healthy = ["equal", "behind"] if life.model.held else ["equal"]
    if life.verify("differs", *(healthy if verification_syncs(life) else [])) in healthy:
        life.judge([life.model.after_round(life.policy, life.source)], with_history=False)
        life.last_round = None
        return
    if (life.model.theirs or life.policy.if_exists) and life.status()["id"] not in path.parts:
        # Until Skein has read a file that the owners compacted, it cannot know whose rows a repair would give up.
        snapshots = life.lake.snapshots()
        if is_repair_refused(life):
            require(life.lake.snapshots() == snapshots, "a refused repair changed the table")
            path.write_bytes(data)
    try:
        repair(life)
    except KeysProtected:
        # The repair has stopped without a commit. The judge checks that, and cannot read a damaged file.
        path.write_bytes(data)
        raise


def is_repair_refused(life: Life) -> bool:
    answer = life.run("verify", SOURCE, "--repair")
    if answer.code == 1 and "rows of other writers" in str(answer):
        life.note("repair refused: rows of others")
        life.settle()
        return True
    if repair_may_ask(life) and life.status()["phase"] == "approval":
        life.settle(may_ask=True)
    else:
        answer.expect(0, 3)
    return False


def update_our_row(life: Life) -> None:
    """Others change a migrated row. Skein must neither build on their commit nor remove it unasked."""
    release_if_tied(life)
    files = files_of_skein(life)
    if not files:
        return
    file = life.random.choice(files)
    updated = life.lake.write([file.rows[0] | {"plays": 777}, *file.rows[1:]])
    life.lake.commit([file.entry], updated)
    life.note("others update our row", file.rows[0]["dt"])
    modified = life.lake.rows()
    if life.random.random() < 0.5:
        life.disturbance = None
        add_partition(life)
        life.sync_must_stop("TARGET_MODIFIED")
    else:
        life.verify("differs")
    require(not difference(life.lake.rows(), modified), "the commit of others did not stay")
    if life.model.theirs and is_repair_refused(life):
        require(not difference(life.lake.rows(), modified), "a refused repair changed the table")
        life.lake.commit(updated, [file.entry])
        life.judge(with_history=False)
    repair(life)


def delete_our_row(life: Life) -> None:
    """Others delete a migrated row, and insert one of their own in another commit. The repair must keep theirs."""
    if not life.policy.if_exists:
        return
    release_if_tied(life)
    files = files_of_skein(life)
    if not files:
        return
    file = life.random.choice(files)
    row = life.their_row(dt=file.rows[0]["dt"], country=file.rows[0]["country"])
    commits = [([file.entry], life.lake.write(file.rows[1:]) if file.rows[1:] else []), ([], life.lake.write([row]))]
    for removed, added in life.random.sample(commits, 2):
        life.lake.commit(removed, added)
    life.note("others delete our row", row["dt"])
    life.model = replace(life.model, theirs=[*life.model.theirs, row])
    life.verify("differs")
    repair(life)


def add_their_rows(life: Life) -> None:
    """One row is apart from the source's. Two are in its partitions, with keys that it may have."""
    taken = {row["id"] for row in life.model.theirs + life.model.displaced}
    keys = [key for key in (*SHARED_KEYS, *(row["id"] for file in life.source.files for row in file.rows[:1])) if key not in taken]
    rows = [life.their_row()]
    for key in life.random.sample(sorted(set(keys)), min(2, len(set(keys)))):
        rows.append(life.their_row(life.random.random() < 0.5, id=key, country="de", dt=life.random.choice(life.source.partitions())))
    life.lake.commit([], life.lake.write(rows))
    life.note("others add rows", [(row["id"], row["seq"], row["dt"]) for row in rows])
    life.judge([replace(life.model, theirs=life.model.theirs + rows)])


def others_write(life: Life) -> None:
    if not life.policy.if_exists or life.random.random() < 0.2:
        life.annotate()
        life.note("others annotate")
        life.judge()
        return
    own = [file for file in life.lake.files() if all(map(is_theirs, file.rows))]
    if own and life.random.random() < 0.3:
        file = life.random.choice(own)
        gone = {row["seq"] for row in file.rows}
        life.lake.commit([file.entry], [])
        # An upsert has rewritten this file, so a rollback would bring the deleted rows back.
        life.has_rewritten_their_file |= life.status()["id"] in file.path.parts
        life.note("others delete their rows", sorted(gone))
        life.judge([replace(life.model, theirs=[row for row in life.model.theirs if row["seq"] not in gone])])
    else:
        add_their_rows(life)
    if life.policy.if_exists == "upsert":
        life.sync()


def repeat_our_key(life: Life) -> None:
    """Others add an older row with a key of the upsert. Skein's rows are still right, but the table is not."""
    if life.policy.if_exists != "upsert":
        return
    resume(life)
    row = life.their_row(id=life.random.choice(life.model.ours)["id"])
    life.lake.commit([], life.lake.write([row]))
    life.note("others repeat our key", row["id"])
    life.judge([replace(life.model, theirs=[*life.model.theirs, row])])
    life.verify("behind")
    life.sync()


def compact(life: Life) -> None:
    """The owners rewrite Skein's files, and leave those with their own rows alone."""
    files = [file for file in life.stable_files() if not any(map(is_theirs, file.rows))]
    if not files:
        return
    files = life.random.sample(files, life.random.randint(1, len(files)))
    life.lake.commit([file.entry for file in files], life.lake.write([row for file in files for row in file.rows]))
    life.record_compaction([row for file in files for row in file.rows])
    life.note("compaction", sorted({row["dt"] for file in files for row in file.rows}))
    life.judge()
    if life.random.random() < 0.5:
        life.verify_healthy()


def roll_back_after_maintenance(life: Life) -> None:
    """The owners compact, and delete the replaced files. A later round must go back to the compacted ones."""
    files = files_of_skein(life)
    if not files:
        return
    for file in files:
        life.lake.commit([file.entry], life.lake.write(file.rows))
        life.record_compaction(file.rows)
    life.judge()
    for file in files:
        life.lake.delete(file.path)
    life.note("maintenance")
    overwrite_partition(life)
    life.sync()
    roll_back_change(life)


def sync_commits(life: Life) -> bool:
    """Whether a sync succeeds, at once or after the approval that an upsert or a source with several partition specs may need."""
    if life.run("sync", SOURCE, "--wait").code == 0:
        return True
    if life.status(SOURCE)["phase"] != "approval":
        return False
    return bool(life.settle(life.source.has_had_other_specs)["phase"] == "committed")


def compact_together(life: Life) -> None:
    """The owners put Skein's rows and their own into one file. Rounds that add go on; one that removes pauses until that is undone."""
    if not life.policy.if_exists:
        return
    resume(life)
    files = files_of_skein(life)
    if not files:
        return
    ours = life.random.choice(files)
    row = life.their_row(dt=ours.rows[0]["dt"], country=ours.rows[0]["country"])
    theirs = life.lake.write([row])
    life.lake.commit([], theirs)
    life.judge([replace(life.model, theirs=[*life.model.theirs, row])])
    mixed = life.lake.write([*ours.rows, row])
    life.lake.commit([ours.entry, *theirs], mixed)
    life.record_compaction(ours.rows)
    life.note("compaction with their rows", row["dt"])
    life.judge()
    is_one_class = life.policy.has_commits or not life.model.has_partitions
    add_partition(life, [life.source.plain_row()])
    # A rule that compares the new row with the earlier ones can make the round replace the mixed file.
    may_stop = "keepOne" in life.policy.rules or (is_one_class and "dropDuplicates" in life.policy.rules)
    if not may_stop or life.run("sync", SOURCE, "--wait").code == 0:
        life.sync()
        life.verify_healthy()
        overwrite_partition(life, row["dt"])
        # An upsert may rewrite the file instead, if their row stays.
        if life.policy.if_exists == "upsert" and sync_commits(life):
            life.has_rewritten_their_file = True
            life.sync()
            return
    life.sync_must_stop("TARGET_MODIFIED", may_ask=life.source.has_had_other_specs)
    life.judge()
    life.lake.commit(mixed, [ours.entry, *theirs])
    life.run("resume", SOURCE).expect(0)
    life.sync()


def detach(life: Life) -> None:
    if life.policy.strategy != "adopt" or life.model.held or not shares_files(life):
        return
    life.run("detach", SOURCE).expect(0)
    life.require_running(life.settle())
    life.judge()
    require(not shares_files(life), "a detached table shares files with its source")
    life.last_round = None
    life.note("detach")


def shares_files(life: Life) -> bool:
    return any(life.node.warehouse in path.parents for path in life.lake.paths())


# The end


def cutover_step(life: Life) -> str:
    step: str = life.status()["follow"]["cutover"][1]
    require(step != "aborted", "the cut-over was given up")
    return step


def begin_cutover(life: Life) -> None:
    if life.policy.window_sql:
        require_cutover_refused(life)
    life.run(*cutover_request(life, SOURCE)).expect(3)
    if life.policy.needs_approval:
        life.run("cutover", SOURCE, "--approve").expect(0)
    wait_until(lambda: cutover_step(life) == "stop", "the cut-over's verification")


def join_during_cutover(life: Life) -> None:
    """No table joins a merge then, so the cut-over must be given up instead of keeping its writers waiting."""
    if life.policy.strategy != "merge" or life.policy.migrates_later_tables_alone():
        return
    resume(life)
    begin_cutover(life)
    life.source.add_table(life.random)
    life.policy = replace(life.policy, tables=life.policy.tables + 1)
    answer = life.run("cutover", SOURCE, "--confirm").expect(1, 3)
    require("not merged yet" in str(answer), f"the cut-over does not name the table: {answer}")
    life.note("cut-over given up: a table joins")
    life.sync()


def cut_over(life: Life) -> None:
    begin_cutover(life)
    life.judge()  # The snapshot of its compaction can have adopted files, which the next change may overwrite.
    change_source(life)
    life.disturbance = Disturbance.KILL if life.random.random() < 0.2 else None
    answer: Answer | None = life.run_disturbed("cutover", SOURCE, "--confirm")
    if answer is None and life.status()["follow"]["cutover"][1] == "stop":
        answer = life.run("cutover", SOURCE, "--confirm")
    wait_until(lambda: life.status()["follow"]["cutover"][1] in ("done", "aborted"), "the end of the cut-over")
    if life.status()["problem"] == "RULE_INAPPLICABLE" and life.their_leaving_keys():
        life.note("cut-over given up: an upsert would delete their keys")
        life.restore_their_keys()
        cut_over(life)
        return
    if life.status()["phase"] == "approval" and life.compactions and life.their_leaving_keys():
        life.decline_to_delete_their_keys()
        cut_over(life)
        return
    if life.status()["follow"]["cutover"][1] == "aborted":
        # Under several specs, one change can drop so many partitions that the last round needs an approval.
        may_ask = life.source.has_had_other_specs or life.may_ask_about_keys()
        require(may_ask and life.status()["phase"] == "approval", f"the cut-over was given up: {answer}")
        life.note("cut-over given up: a round needs an approval")
        life.judge()
        life.sync()
        cut_over(life)
        return
    if answer:
        answer.expect(0)
    life.judge([life.model.after_round(life.policy, life.source)])
    table = life.lake.load()
    tags = {ref.snapshot_id for name, ref in table.refs().items() if name.startswith("skein-handover")}
    require(table.metadata.current_snapshot_id in tags, "the current snapshot lacks the tag of the hand-over")
    life.note("cut-over")


def write_late(life: Life) -> bool:
    """A forgotten job writes the old table, perhaps after the new one's writers. Returns whether all its rows were copied."""
    has_writes = life.random.random() < 0.5
    if has_writes:
        row = life.their_row()
        life.lake.commit([], life.lake.write([row]))
        life.judge([replace(life.model, theirs=[*life.model.theirs, row])])
    has_removals = life.random.random() < 0.5 and remove_late(life)
    changes: list[Callable[[Life], object]] = [add_partition, add_late_file]
    life.random.choice(changes)(life)
    if not has_removals:
        return copy_late_writes(life, life.model.after_round(life.policy, life.source), has_writes, False)

    answer = life.run("sync", SOURCE, "--late").expect(1)
    require("LATE_WRITE" in str(answer), f"the refusal has another reason: {answer}")
    life.note("late removal refused")
    life.judge()
    shrunk = life.model.shrunk_partitions(life.source.files)
    named = life.model.changed_partitions(life.source.files) - shrunk - {WHOLE_TABLE}
    moved = {new for _, new in life.model.possible_moves(life.source.files)} & named
    if moved:
        answer = life.run("sync", SOURCE, "--late", *life.source.partition_options(moved))
        require(Refusal("rows may have moved", "LATE_WRITE", "another partition spec").explains(answer), f"it should be refused: {answer}")
        life.note("late write refused: another spec")
        life.judge()
    if named := named - moved:
        added = [file for file in life.source.files if file not in life.model.files and file.partition in named]
        after = life.model.with_files([*life.model.files, *added])
        copy_late_writes(life, after, has_writes, life.policy.may_tie_partitions(), *life.source.partition_options(named))
    if any(file not in life.model.files for file in life.source.files):
        require_missing_rows(life)
    return False


def require_missing_rows(life: Life) -> None:
    """Late files that are not copied must stay visible, also after the operator has dismissed the alert."""
    wait_until(lambda: life.status()["follow"].get("missingRows"), "the probation to find the late files")
    if life.settle()["phase"] == "paused":
        life.run("resume", SOURCE).expect(0)
    require(life.status()["follow"].get("missingRows"), "after `resume`, the list does not show that rows are missing")
    life.run("wait", NAME).expect(3)
    life.note("missing rows are shown")


def remove_late(life: Life) -> bool:
    """Deletes or overwrites rows of the old table. Returns whether it has lost a file or a row."""
    shared = [dt for dt in life.source.partitions() if life.shared_files(dt)]
    if shared:
        dt = life.random.choice([*shared, *life.source.partitions()])
        if dt in shared:
            remove_adopted_files(life, dt)
        else:
            overwrite_partition(life, dt)
        return True
    removals: list[Move] = [overwrite_partition, drop_partition]
    if life.policy.has_commits:
        removals.append(delete_source_row)
    life.random.choice(removals)(life)
    return not set(life.model.files) <= set(life.source.files)


def remove_adopted_files(life: Life, dt: str) -> None:
    """A clean-up deletes files that the new table has adopted. The probation must pause, and restoring the files mends the table."""
    snapshots = life.lake.snapshots()
    restore = life.source.back_up(dt)
    life.source.drop(dt)
    life.note("adopted files are removed after the cut-over", dt)

    def has_found_the_loss() -> bool:
        status = life.status()
        if status["phase"] == "paused" and status["problem"] == "LATE_WRITE":
            life.run("resume", SOURCE).expect(0)  # The check ran between two deletions.
        return bool(status["phase"] == "paused" and status["problem"] == "TARGET_MODIFIED")

    wait_until(has_found_the_loss, "the probation to pause with TARGET_MODIFIED")
    await_end_of_probation(life)
    life.run("retire", SOURCE, "--yes").expect(1)
    require(not life.status()["follow"]["handover"].get("retiredAt"), "the source of a damaged table is retired")
    require(life.lake.snapshots() == snapshots, "the table was changed after its hand-over")
    restore()
    life.run("resume", SOURCE).expect(0)
    life.judge()
    require_missing_rows(life)  # Skein compares files, so the restored ones count as late.
    require(life.status()["problem"] != "TARGET_MODIFIED", "the restored table still counts as damaged")


def copy_late_writes(life: Life, after: Model, has_writes: bool, is_tied_to_removal: bool, *options: str) -> bool:
    """Returns whether the rows were copied. A refusal must leave the table as it was."""
    words = ("sync", SOURCE, "--late", *options)
    life.disturbance = Disturbance.KILL if life.random.random() < 0.3 else None
    answer = life.run_disturbed(*words, outcomes=[life.model, after])
    if answer is None:
        life.settle()
        again = life.run(*words)
        answer = None if "a new file" in str(again) else again
    if answer and answer.code != 0:
        may_meet = has_writes and (life.policy.if_exists == "upsert" or "keepOne" in life.policy.rules or not life.policy.target_partition)
        require((may_meet or is_tied_to_removal) and "LATE_WRITE" in str(answer), f"no reason in the manual: {answer}")
        life.note("late write refused")
        life.judge()
        return False
    status = life.settle()
    if not options:
        life.require_running(status)
    life.judge([after])
    life.note("late write of named partitions" if options else "late write")
    return True


def await_end_of_probation(life: Life) -> None:
    time.sleep(max(0.0, life.status()["follow"]["handover"]["probationUntil"] / 1000 + 0.05 - time.time()))


def retire(life: Life) -> None:
    """Deletes the source if Skein advises it. The table must not need it."""
    await_end_of_probation(life)
    sources = life.run("retire", SOURCE, "--yes", "-o", "json").expect(0).json()["tables"]
    advised = {source["dataset"] for source in sources if source["commands"] or source["drop"] or source["statements"]}
    needed = {file.table for file in life.source.outside}
    if needed:
        require(not advised & needed, f"it advises to remove partitions outside the window: {sources}")
        require("window" in str([source["withheld"] for source in sources]), f"it does not name the window as its reason: {sources}")
        life.note("no removal advised: partitions outside the window")
    else:
        is_advised = all(source["commands"] or source["drop"] for source in sources)
        require(is_advised != shares_files(life), f"the advice does not fit the files that the table shares: {sources}")
        if is_advised:
            for table in life.source.tables:
                shutil.rmtree(life.source.folder(table))
    life.judge()
    life.note("retire")


def end(life: Life) -> None:
    if life.model.held:
        life.run(*cutover_request(life, SOURCE)).expect(1)
        life.note("cut-over refused: held partitions")
        resume(life)
    life.verify_healthy()
    cut_over(life)
    if life.random.random() < 0.25:
        life.run("cutover", SOURCE, "--revert", "--yes").expect(0)
        life.require_running(life.settle())
        life.note("revert")
        sync_changes(life)
        cut_over(life)
    for summary in life.rounds().values():
        if summary.startswith("compacted"):
            life.note("compaction by Skein", summary)
    if write_late_outside(life):
        require_missing_rows(life)
    elif life.random.random() < 0.35 or write_late(life):
        retire(life)


MOVES: dict[Move, int] = {
    sync_changes: 5,
    pile_up: 2,
    verify_changes: 1,
    verify_unchanged: 1,
    touch_file: 1,
    poll: 1,
    unfollow: 1,
    add_column: 2,
    drop_column: 1,
    swap_columns: 1,
    change_spec: 4,
    move_rows: 2,
    add_rule: 3,
    join_table: 3,
    join_during_cutover: 1,
    load_bad_rows: 3,
    roll_back_change: 4,
    remove_partition: 2,
    resume: 2,
    roll_back_table: 1,
    damage_file: 3,
    update_our_row: 1,
    delete_our_row: 2,
    others_write: 4,
    repeat_our_key: 2,
    compact: 3,
    compact_together: 2,
    roll_back_after_maintenance: 1,
    detach: 1,
}
