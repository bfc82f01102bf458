//! The repositories that the fleet follows, and the questions about their code.

use anyhow::{Context, Result, bail};
use itertools::Itertools;
use skein_ledger::repositories::CodeQuestion;
use skein_protocol::consumers::{AnswerRequest, RepositoryView};

use super::show::cut;
use crate::args::AnswerArgs;
use crate::client::Client;
use crate::exit::Exit;
use crate::next_step;
use crate::output::{self, Table, Tone};

/// The lines that the problems, and the questions, may each take.
const DETAIL_LINES: usize = 16;

pub(super) fn read(client: &Client, policy: &str) -> Result<Vec<RepositoryView>> {
    client.get(&format!("/v1/policies/{policy}/repositories"), &[])
}

pub(super) fn answer(client: &Client, arguments: &AnswerArgs) -> Result<Exit> {
    let AnswerArgs { repository, question, choice, policy, reason } = arguments;
    let all = read(client, policy)?;
    let mut questions = all.iter().filter(|one| one.name == *repository).flat_map(|one| &one.questions);
    let asked = questions.find(|one| one.id == *question).with_context(|| {
        format!("{repository} has no open question {question} in policy {policy}\nnext: `skein inbox` lists them")
    })?;
    let position = match (choice, asked.choices.len()) {
        (None, 1) => 0,
        (Some(number), count) if (1..=count).contains(number) => number - 1,
        _ => bail!("that is no answer to this question:\n{}", question_text(policy, repository, asked).trim_end()),
    };
    let request = AnswerRequest {
        repository: repository.clone(),
        question: question.clone(),
        choice: u32::try_from(position)?,
        reason: reason.clone(),
    };
    let answered: RepositoryView = client.post(&format!("/v1/policies/{policy}/answers"), &request)?;
    if !output::document(&answered)? {
        output::verdict(Tone::Good, &format!("answered: {}", output::one_line(&asked.choices[position].label)))?;
        next_step::of_policy(client, policy);
    }
    Ok(Exit::Success)
}

/// A question, and below it each choice with the command that gives it.
pub(crate) fn question_text(policy: &str, repository: &str, question: &CodeQuestion) -> String {
    let CodeQuestion { id, file, line, why, choices, .. } = question;
    let mut text = output::fitted(&format!("\n{}\n", output::one_line(&format!("{repository}: {file}:{line}: {why}"))));
    if choices.is_empty() {
        text += "  Only a change of the code settles this. Commit it to the pull request, so that it runs only after the cut-over.\n";
    }
    for (number, choice) in (1..).zip(choices) {
        let words = ["consumers", "answer", repository, id, &format!("{number}"), "--policy", policy];
        let command = words.into_iter().map(output::quoted).join(" ");
        text += &output::hanging("  ", &format!("{}:", output::one_line(&choice.label)));
        text += &format!("    skein {command}{}\n", output::repeated_options());
    }
    text
}

/// The commit and the pull request of each repository, then their problems and questions.
pub(super) fn text(policy: &str, repositories: &[RepositoryView]) -> String {
    let mut table = Table::new(&["FOLLOWED", "COMMIT", "STATE", "~PULL REQUEST"]);
    for one in repositories.iter().sorted_by_key(|one| (one.problem.is_none(), one.questions.is_empty())) {
        let state = match &one.problem {
            Some(_) if one.is_outage => "waits for its forge".to_owned(),
            Some(_) => "needs a person".to_owned(),
            None if !one.is_current => "being read".to_owned(),
            None if one.questions.is_empty() => "up to date".to_owned(),
            None => output::counted(one.questions.len() as u64, "question"),
        };
        let commit = one.commit.as_deref().map(|id| id.get(..12).unwrap_or(id)).unwrap_or_default();
        let pull = one.pull_request.as_ref().map(|pull| format!("{} ({})", pull.url, pull.state)).unwrap_or_default();
        table.row(&[&one.name, &commit, &state, &pull]);
    }
    let problems = repositories.iter().filter_map(|one| Some((&one.name, one.problem.as_ref()?)));
    let questions = repositories
        .iter()
        .flat_map(|one| one.questions.iter().map(|question| question_text(policy, &one.name, question)));
    cut(&table, "repositories")
        + &output::section(&output::by_cause_within(DETAIL_LINES, "not read", problems))
        + &output::limited(DETAIL_LINES, "questions", questions)
}

#[cfg(test)]
mod tests {
    use skein_ledger::repositories::CodeChoice;

    use super::*;

    #[test]
    fn each_choice_has_a_command_in_which_the_repositorys_text_stays_one_word() {
        let choice = |label: &str| CodeChoice { label: label.to_owned(), line: String::new() };
        let question = CodeQuestion {
            id: "a;b".to_owned(),
            file: "load\n.sql".to_owned(),
            line: 3,
            table: None,
            why: "which engine runs it?".to_owned(),
            choices: vec![choice("spark"), choice("hive")],
        };
        let text = question_text("shop", "data/etl", &question);
        assert!(text.contains("hive:\n    skein consumers answer data/etl 'a;b' 2 --policy shop\n"), "{text}");
        assert_eq!(text.trim().lines().count(), 5, "{text}");
    }
}
