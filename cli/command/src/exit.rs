//! Exit codes. They are part of the interface: scripts rely on them.

use std::process::ExitCode;

/// How a command ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Exit {
    /// Done; for `plan`: there is nothing to do.
    Success = 0,
    /// It failed.
    Failure = 1,
    /// `plan`: there is something to do; `show --diff`: something changed.
    Changes = 2,
    /// `wait` and `apply --wait`: everything came to rest, and not every migration is committed; `sync --wait`: a table is not in step;
    /// `verify`, `compare`: a table is not equal; `cutover`: the tables are not handed over.
    NotCommitted = 3,
    /// `audit verify`: something was altered or left out.
    Altered = 4,
    /// `wait --timeout`: the time is up.
    TimedOut = 5,
    /// Wrong arguments (`EX_USAGE` of BSD's sysexits).
    Usage = 64,
}

/// The end of `skein help`.
pub(crate) const HELP: &str = "Exit codes:
  0   done; for `plan`: nothing to do
  1   it failed
  2   `plan`: there is something to do; `show --diff`: something changed;
      `consumers scan`: code uses old tables, or is not understood
  3   `wait`, `apply --wait`, `copy`: the work has ended, and not every table is fully published,
      or a table lacks a mask of its policy;
      `sync --wait`: a table is still behind, lacks rows, has held partitions, or needs a person;
      `verify`, `compare`: a table is not equal; `cutover`: it needs a person, or was given up;
      `consumers verify`, `consumers views`: not all is proved, or created
  4   `audit verify`: something was altered or left out
  5   `wait --timeout`: the time is up
  64  wrong arguments
  130 interrupted with Ctrl-C

Text fits the terminal, or 100 columns; COLUMNS sets another width. Scripts read -o json.
Only a terminal gets colours; NO_COLOR=1 turns them off.";

impl From<Exit> for ExitCode {
    fn from(exit: Exit) -> Self {
        Self::from(exit as u8)
    }
}

impl Exit {
    /// This exit code, or success if the command has reached its goal.
    pub(crate) fn unless(self, has_succeeded: bool) -> Self {
        if has_succeeded { Self::Success } else { self }
    }
}
