//! Lists the commands in groups, in the order of a migration. clap has only one list for them.

use crate::output::{hanging_within, width};

pub(super) const MAX_WIDTH: usize = 100;

const GROUPS: [(&str, &[&str]); 8] = [
    ("Start", &["demo", "copy", "compare", "assess", "init"]),
    ("Plan", &["lint", "plan", "preview", "agent", "proposals", "apply", "approvals", "approve", "reject"]),
    ("Watch", &["inbox", "status", "list", "show", "policies", "wait", "events", "logs", "view"]),
    ("Run", &["sync", "unfollow", "pause", "resume", "retry", "cancel", "rollback", "quarantine"]),
    ("Prove", &["verify", "report", "rounds", "anomalies", "bundle", "lineage"]),
    ("Finish", &["consumers", "detach", "cutover", "cutovers", "retire"]),
    ("Administer", &["connections", "fleet", "node", "token", "login", "logout", "whoami", "audit", "messages", "mcp"]),
    ("Look up", &["docs", "explain", "schema", "completions"]),
];

pub(super) fn grouped(command: clap::Command) -> clap::Command {
    let style = *command.get_styles().get_header();
    let mut list = String::new();
    for (title, names) in GROUPS {
        list += &format!(" {style}{title}{style:#}\n");
        for one in names.iter().filter_map(|name| command.find_subcommand(name)) {
            let about = one.get_about().map(ToString::to_string).unwrap_or_default();
            list += &hanging_within(&format!("  {:<13}", one.get_name()), &about, width().min(MAX_WIDTH));
        }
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
        let mut listed = GROUPS.map(|(_, names)| names).concat();
        all.sort_unstable();
        listed.sort_unstable();
        assert_eq!(listed, all);
    }
}
