//! The lists of commands: the main ones for `skein --help`, the common ones for `skein help`, and all of them with `--verbose`.

use crate::output::{hanging_within, width};

pub(super) const MAX_WIDTH: usize = 100;

/// With the lines around them, these fit on a screen of 24 lines and 80 columns.
const MAIN_COMMANDS: [(&str, &[(&str, &str)]); 2] = [
    (
        "Get started",
        &[
            ("demo", "Run a sample migration on this machine"),
            ("assess", "Show a warehouse's size, problems and waves"),
            ("copy", "Copy and prove tables, with nothing else set up"),
            ("compare", "Prove Iceberg tables that any tool has made"),
            ("init", "Write a node's configuration and a first policy"),
        ],
    ),
    (
        "Migrate with a node",
        &[
            ("plan", "Show what a policy would change"),
            ("apply", "Submit a policy"),
            ("approve", "Approve waiting plans"),
            ("status", "Show the progress and the next step"),
            ("inbox", "List everything that waits for you"),
            ("cutover", "Switch the writers to the new tables"),
            ("retire", "Retire the old tables"),
        ],
    ),
];

/// A group of `skein help`.
struct Group {
    title: &'static str,
    common: &'static [&'static str],
    /// Commands that few people need, or that a common one has replaced.
    further: &'static [&'static str],
}

const GROUPS: [Group; 8] = [
    Group { title: "Start", common: &["demo", "copy", "compare", "assess", "init"], further: &[] },
    Group {
        title: "Plan",
        common: &["plan", "apply", "approve", "reject", "proposals"],
        further: &["lint", "preview", "agent", "approvals"],
    },
    Group {
        title: "Watch",
        common: &["inbox", "status", "list", "show", "wait"],
        further: &["policies", "events", "logs", "view"],
    },
    Group {
        title: "Run",
        common: &["sync", "pause", "resume", "retry", "cancel", "rollback"],
        further: &["unfollow", "quarantine"],
    },
    Group { title: "Prove", common: &["verify", "report"], further: &["rounds", "anomalies", "bundle", "lineage"] },
    Group { title: "Finish", common: &["consumers", "cutover", "retire"], further: &["usage", "detach", "cutovers"] },
    Group {
        title: "Administer",
        common: &["connections", "fleet", "node", "token"],
        further: &["login", "logout", "whoami", "audit", "messages", "mcp"],
    },
    Group { title: "Look up", common: &["docs"], further: &["explain", "schema", "completions"] },
];

pub(super) fn brief(command: clap::Command) -> clap::Command {
    let style = *command.get_styles().get_header();
    let mut list = String::new();
    for (title, commands) in MAIN_COMMANDS {
        list += &format!("\n{style}{title}:{style:#}\n");
        for (name, about) in commands {
            list += &hanging_within(&format!("  {name:<10}"), about, width());
        }
    }
    command.help_template(format!(
        "Migrates tables from Hive to Apache Iceberg, and proves that nothing was lost.

{{usage-heading}} {{usage}}
{list}
`skein help` lists more commands, the global options and the exit codes.
`skein COMMAND --help` explains one command, and `skein docs` is the manual."
    ))
}

pub(super) fn grouped(command: clap::Command, lists_all: bool) -> clap::Command {
    let style = *command.get_styles().get_header();
    let mut list = String::new();
    for Group { title, common, further } in GROUPS {
        list += &format!(" {style}{title}{style:#}\n");
        let names = common.iter().chain(if lists_all { further } else { &[] });
        for one in names.filter_map(|name| command.find_subcommand(name)) {
            let about = one.get_about().map(ToString::to_string).unwrap_or_default();
            list += &hanging_within(&format!("  {:<13}", one.get_name()), &about, width().min(MAX_WIDTH));
        }
    }
    if !lists_all {
        list += "\n`skein --verbose help` also lists the rarer commands, such as login, logs, audit and lint.\n";
    }
    command.help_template(format!(
        "{{about-with-newline}}\n{{usage-heading}} {{usage}}\n\n{style}Commands:{style:#}\n{list}\n{style}{}:{style:#}\n{{options}}{{after-help}}",
        super::GLOBAL
    ))
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;

    #[test]
    fn every_command_is_in_exactly_one_group() {
        let command = crate::args::Arguments::command();
        let mut all: Vec<&str> =
            command.get_subcommands().filter(|one| !one.is_hide_set()).map(|one| one.get_name()).collect();
        let mut listed = GROUPS.map(|group| [group.common, group.further].concat()).concat();
        all.sort_unstable();
        listed.sort_unstable();
        assert_eq!(listed, all);
        assert!(MAIN_COMMANDS.iter().flat_map(|(_, commands)| *commands).all(|(name, _)| all.contains(name)));
    }
}
