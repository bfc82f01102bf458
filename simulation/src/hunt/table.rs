//! The hunt's table, as Markdown for people and as JSON for programs.

use std::fmt::Write as _;
use std::path::Path;

use anyhow::{Context, Result};
use serde_json::json;

use super::pursuit::{Catch, Chase, Plan};
use crate::trial::Subject;

/// Where results are kept, in the package's folder.
pub(super) const FOLDER: &str = "results";
const FOR_PEOPLE: &str = "hunt.md";
const FOR_PROGRAMS: &str = "hunt.json";

/// The table for people.
pub(super) fn markdown(chases: &[Chase], plan: &Plan) -> String {
    let caught = chases.iter().filter(|chase| chase.caught().next().is_some()).count();
    let mut text = format!(
        "# Known-bad variants and the seeds that catch them\n\n\
         {caught} of {} variants were caught. Each was hunted from {} beginnings with at most {} seeds; where the first of them \
         caught nothing, all crash points were tried. What fails without the defect does not count.\n\n\
         | variant | what is wrong | median seeds | beginnings | said by the first that caught it |\n|---|---|--:|--:|---|\n",
        chases.len(),
        plan.starts,
        plan.seeds,
    );
    for chase in chases {
        let median = chase.median().map_or_else(|| format!("> {}", plan.seeds), |median| median.to_string());
        let first = chase.caught().next();
        let said = first.map_or_else(
            || "–".to_owned(),
            |one| match &one.subject {
                Subject::Seed(seed) => format!("seed {seed}: {}", cell(&one.why)),
                Subject::Point(name) => format!("crash point {name}: {}", cell(&one.why)),
                Subject::Test(..) => format!("the test {}", one.subject),
            },
        );
        let row = format!(
            "| `{}` | {} | {median} | {} of {} | {said} |",
            chase.known.name,
            chase.known.sentence,
            chase.starts.iter().flatten().count(),
            plan.starts
        );
        text.push_str(&row);
        text.push('\n');
    }
    text
}

fn json(catch: &Catch) -> serde_json::Value {
    json!({"by": catch.subject.to_string(), "tries": catch.tries, "why": catch.why})
}

fn cell(text: &str) -> String {
    let mut cell = String::with_capacity(text.len());
    for character in text.chars() {
        match character {
            '|' => cell.push_str("\\|"),
            '<' => cell.push_str("&lt;"),
            other => cell.push(other),
        }
    }
    cell
}

/// Writes both.
pub(super) fn write(folder: &Path, chases: &[Chase], plan: &Plan) -> Result<()> {
    std::fs::create_dir_all(folder).with_context(|| folder.display().to_string())?;
    std::fs::write(folder.join(FOR_PEOPLE), markdown(chases, plan))?;
    let rows: Vec<_> = chases
        .iter()
        .map(|chase| {
            let starts = chase.starts.iter().map(|start| start.as_ref().map(json));
            json!({
                "name": chase.known.name,
                "sentence": chase.known.sentence,
                "seenBy": chase.known.seen_by,
                "median": chase.median(),
                "starts": starts.collect::<Vec<_>>(),
                "point": chase.point.as_ref().map(json),
            })
        })
        .collect();
    let mut text = String::new();
    let document = json!({"seeds": plan.seeds, "starts": plan.starts, "defects": rows});
    writeln!(text, "{}", serde_json::to_string_pretty(&document)?)?;
    std::fs::write(folder.join(FOR_PROGRAMS), text)?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::super::Known;
    use super::*;

    #[test]
    fn the_table_is_written_as_markdown_and_as_json() {
        let folder = std::env::temp_dir().join(format!("skein-hunt-{}", std::process::id()));
        let known = Known { name: "some", sentence: "It is wrong.", seen_by: "a check" };
        let catch = Catch { subject: Subject::Seed(3), tries: 3, why: "rows <twice> | more".to_owned() };
        let chases = [Chase { known, starts: vec![None, Some(catch)], point: None }];
        let plan = &Plan { seeds: 9, starts: 2, jobs: 1, earlier: Vec::new() };
        write(&folder, &chases, plan).unwrap();
        let written = std::fs::read_to_string(folder.join(FOR_PROGRAMS)).unwrap();
        assert!(markdown(&chases, plan).contains("rows &lt;twice> \\| more"));
        std::fs::remove_dir_all(&folder).unwrap();
        let document: serde_json::Value = serde_json::from_str(&written).unwrap();
        let row = &document["defects"][0];
        assert_eq!(row["name"], "some");
        assert_eq!(row["sentence"], "It is wrong.");
        assert_eq!(row["median"], 3);
        assert_eq!(row["starts"][1]["why"], "rows <twice> | more");
    }
}
