//! Tables after their publication: they are followed, verified, rolled back in part, and handed over.

mod adopting;
mod approving;
mod column_types;
mod cutover;
mod damage;
mod following;
mod object_store;
mod owners;
mod random;
mod retiring;
mod rollback;
mod row_totals;
mod timestamps;
mod verifying;
mod window;

use std::fs;

use serde_json::Value;
use skein_tests::{Cli, World, policy};

const PLAYS: &str = "music.plays";
const NO_APPROVAL: &str = "approval: { required: false }";

fn rows(from: u32, more: &str) -> String {
    format!("SELECT i + {from} AS id, 'song ' || (i % 7) AS title{more} FROM range(100) t(i)")
}

/// Writes files of `music.plays`, each with a hundred ids from this one on.
fn write(world: &World, files: &[(&str, u32)], more: &str) {
    let files: Vec<_> =
        files.iter().map(|(path, from)| (format!("music.db/plays/{path}"), rows(*from, more))).collect();
    world.write(&files.iter().map(|(path, sql)| (path.as_str(), sql.as_str())).collect::<Vec<_>>());
}

fn three_days() -> World {
    let world = World::empty();
    write(&world, &[("dt=1/a", 100), ("dt=2/a", 200), ("dt=3/a", 300)], "");
    world
}

fn drop_day(world: &World, day: u32) {
    fs::remove_dir_all(world.warehouse().join(format!("music.db/plays/dt={day}"))).expect("it can be removed");
}

/// Syncs the table; its newest round.
#[track_caller]
fn sync(cli: &Cli) -> Value {
    let answer = cli.run(&["sync", PLAYS, "--wait"]);
    assert_eq!(answer.code, 0, "{}{}{:#}", answer.stdout, answer.stderr, cli.show(PLAYS));
    cli.document(&["rounds", PLAYS])[0].clone()
}

fn follow(cli: &Cli) -> Value {
    cli.show(PLAYS)["row"]["follow"].clone()
}

/// A policy that polls so rarely that only a sync opens a round.
fn followed(more: &str) -> String {
    policy("music", "music.*", &format!("{NO_APPROVAL}\nfollow: {{ every: 7d, settle: 1s }}\n{more}"))
}
