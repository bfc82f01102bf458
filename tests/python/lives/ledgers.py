"""Other ledgers on the lake of a life: a second node beside the first, and the first one after it has lost its state folder.

They apply a policy of the same name to a source of the same name, so only the ledger's identity tells their migrations apart.
"""

import shutil
from collections.abc import Callable
from dataclasses import replace

from life import STOPPED, Life
from model import difference
from policy import SOURCE, SOURCE_COLUMNS, Json, Rows, Window
from rig import Node, require

RENAMED = "renamed.first"
SECOND_TABLE = "renamed.second"


def use_second_ledger(life: Life) -> None:
    """Leaves the table as it was, because the model follows one migration."""
    node = Node(life.node.programs, life.node.folder / "second", life.node.granularity, life.node.lake)
    uses: list[Callable[[Life, Node], None]] = [take_name_of_renamed_table, take_name_of_renamed_table, load_same_source]
    if life.policy.if_exists:
        uses += [load_other_source] * 3
    # A poll would pause the first migration while its table is renamed, or its rows are displaced. However rare the policy's polls
    # are, one follows each start, publication and resumption, and no command tells whether it is over.
    may_poll = bool(life.policy.follow_every)
    if may_poll:
        life.node.kill()
    try:
        life.random.choice(uses)(life, node)
    finally:
        node.kill()
    if may_poll:
        life.start_again()
    life.require_all_files()
    life.judge(with_history=False)


def lose_state(life: Life) -> None:
    """The node forgets everything, the source grows, and the policy is applied again."""
    if life.effects["retire"]:
        return
    life.node.kill()
    shutil.rmtree(life.node.folder / "data")
    life.source.write(SOURCE, life.source.new_partition(), life.source.draw_rows(life.random))
    life.note("lost state folder")
    load_again(life, Life(life.node, life.policy, life.random))
    life.require_all_files()


def migrate(life: Life, other: Life) -> Json:
    """Runs the first copy of another ledger, and returns its status."""
    other.log = life.log
    other.node.start()
    other.apply(replace(other.policy, needs_approval=False, follow_every=None))
    return other.settle()


def require_rows(life: Life, expected: Rows, name: str | None = None) -> None:
    life.require_all_files()
    why = difference(life.lake.rows(name), expected)
    require(not why, f"{name or 'the target'} differs from the model after the run of another ledger: {why}")


def roll_back(life: Life, other: Life) -> None:
    other.run("rollback", SOURCE, "--yes").expect(0)
    require(other.settle()["phase"] == "rolled_back", "the migration of the second ledger is not rolled back")
    life.last_round = None


def with_other_source(life: Life, node: Node) -> Life:
    """A migration like that of the life, of another folder with other rows."""
    strategy = "merge" if life.policy.has_origin else "auto"
    rules = life.policy.rules - {"rejects"}  # The first migration has the name of the table of rejects.
    policy = replace(life.policy, strategy=strategy, rules=rules, is_from_iceberg=False, is_from_delta=False, window=Window())
    other = Life(node, policy, life.random)
    other.source.sequence = life.source.sequence
    other.source.new_columns = sorted((life.model.columns | life.their_columns) - set(SOURCE_COLUMNS))
    other.source.write(SOURCE, life.random.choice(["elsewhere", life.source.files[0].dt]), other.source.draw_rows(life.random))
    return other


def take_name_of_renamed_table(life: Life, node: Node) -> None:
    """The second table is renamed in its turn, and shares the first one's folder for the rest of the life."""
    other = with_other_source(life, node)
    other.policy = replace(other.policy, if_exists=None)
    life.note("second ledger takes the name of a renamed table")
    life.lake.rename(life.policy.target, RENAMED)
    other.require_running(migrate(life, other))
    require_rows(life, life.model.rows(), RENAMED)
    require_rows(life, other.model.after_round(other.policy, other.source).rows())
    node.kill()
    life.lake.rename(life.policy.target, SECOND_TABLE)
    life.lake.rename(RENAMED, life.policy.target)


def load_other_source(life: Life, node: Node) -> None:
    other = with_other_source(life, node)
    life.note("second ledger loads another source")
    other.require_running(migrate(life, other))
    require_rows(life, replace(life.model, policy=life.policy).rows_after_another_migration(other.source.files))
    roll_back(life, other)


def load_same_source(life: Life, node: Node) -> None:
    node.warehouse = life.node.warehouse
    other = Life(node, life.policy, life.random)
    life.note("second ledger loads the same source")
    if load_again(life, other):
        roll_back(life, other)


def load_again(life: Life, other: Life) -> bool:
    """A ledger that does not know the table's history neither loses nor doubles rows. Returns whether it has published."""
    status = migrate(life, other)
    is_stopped = status["phase"] in STOPPED
    if is_stopped:
        refusals = allowed_refusals(life)
        require(status["problem"] in refusals, f"the manual allows {refusals or 'no refusal'} here, but it has {status['problem']}")
        life.note(f"second load refused with {status['problem']}")
        require_rows(life, life.model.rows())
    else:
        require(life.policy.if_exists in ("upsert", "replacePartitions"), "another ledger has published the same source again")
        life.note("second load replaces the first")
        require_rows(life, replace(life.model, policy=life.policy).rows_after_another_migration(life.source.files))
    return not is_stopped


def allowed_refusals(life: Life) -> list[str]:
    policy = life.policy
    source = life.source
    columns = source.declared_columns() or {column for file in source.files for column in file.rows[0]}
    erases_column = policy.if_exists == "upsert" and (life.model.columns | life.their_columns) - columns
    conditions: dict[str, object] = {
        "TARGET_EXISTS": not policy.if_exists or "rejects" in policy.rules,
        "TARGET_COLLISION": policy.if_exists == "append",
        "NO_SCHEMA": not policy.has_commits and set(source.tables) - {file.table for file in source.files},
        "RULE_INAPPLICABLE": erases_column or (policy.strategy == "adopt" and policy.names_partitioning),
    }
    return [code for code, holds in conditions.items() if holds]
