//! The assessment of a connection: its form, its progress, and the result as a page and as files.

use axum::extract::Path;
use axum::http::header::{CONTENT_TYPE, REFRESH};
use axum::response::{IntoResponse, Redirect, Response};
use maud::{Markup, PreEscaped, html};
use skein_model::ids::PolicyName;
use skein_model::shown::{bytes, counted, number};
use skein_node_api::Api;
use skein_node_api::error::ApiError;
use skein_node_api::handlers::assessments;
use skein_node_api::request::extract::Call;
use skein_protocol::assess::{AssessRequest, Assessment, TableGroup, TableStatus, WavePolicy};

use crate::pages::usage::{source_field, source_names};
use crate::parts::chart::{self, Part};
use crate::parts::download::attachment;
use crate::parts::form::{Fields, invalid};
use crate::parts::page::{encoded, facts, inside, local_time, progress, prose, readiness, some_names, tile, warnings};
use crate::parts::standalone;
use crate::parts::table::Table;
use crate::{Page, Reply, Visit, assets};

const AT: &str = "/console/assessments";
/// Rows of each list. The CSV file has all tables.
const LISTED: usize = 50;
const BARS: usize = 8;

/// Tables that are named in a cell.
const NAMED_TABLES: usize = 5;

pub(crate) async fn list(Visit(api, visitor): Visit) -> Page {
    let sources = source_names(&api);
    let content = html! {
        p.about { "An assessment reads the metadata of every table and a few samples. It writes nothing to source or target." }
        form.filter method="post" action=(AT) {
            (visitor.form_start())
            (source_field(&sources))
            div { label for="include" { "Only these tables" } input #include name="include" placeholder="sales.*, crm.*"; }
            button.primary type="submit" { "Assess" }
        }
        p { "To put the least read tables into the first waves, " a href=(super::usage::AT) { "import their usage" } " first." }
        @for name in &sources { @if let Some((_, result)) = assessments::last(&api, &visitor.caller, name) {
            p { a href={ (AT) "/" (encoded(&name.0)) } { "Your last assessment of " (name) } @if result.is_none() { " is running" } }
        } }
    };
    Ok(inside(&visitor, AT, "Assessment", content))
}

pub(crate) async fn start(Visit(api, visitor): Visit, fields: Fields) -> Result<Redirect, ApiError> {
    fields.only(&["connection", "include"])?;
    let include = fields.one("include").split([',', ' ']).filter(|pattern| !pattern.is_empty()).map(str::parse);
    let include = include.collect::<Result<_, _>>().map_err(|error| invalid(format!("{error}")))?;
    let (connection, request) = (fields.one("connection"), AssessRequest { include, ..AssessRequest::default() });
    assessments::start(&api, &visitor.caller, connection.into(), request).await?;
    Ok(Redirect::to(&format!("{AT}/{}", encoded(connection))))
}

pub(crate) async fn show(Visit(api, visitor): Visit, Path(name): Path<String>) -> Reply {
    let (title, own) = (format!("Assessment of {name}"), format!("{AT}/{}", encoded(&name)));
    if let Some((seen, None)) = assessments::last(&api, &visitor.caller, &name.as_str().into()) {
        let content = html! { p.card {
            (progress(seen.inspected, seen.tables, "Tables")) " tables are inspected."
            @if seen.inspected == seen.tables { " Samples are being measured." }
        } };
        return Ok(([(REFRESH, "1")], inside(&visitor, AT, &title, content)).into_response());
    }
    let assessment = assessments::result(&api, &visitor.caller, &name)?;
    let content = html! {
        (next_wave(&api, &assessment))
        p.screen-only { @for (file, label) in [("html", "As one HTML file"), ("csv", "All tables (CSV)"), ("json", "As JSON")] {
            a.button href={ (own) "/assessment." (file) } { (label) } " "
        } }
        (whole(&assessment, Some(&own)))
    };
    Ok(inside(&visitor, AT, &title, content).into_response())
}

fn form_address(assessment: &Assessment, policy: &WavePolicy) -> String {
    format!("/console/new?assessment={}&policy={}", encoded(&assessment.connection.0), encoded(&policy.name))
}

/// Offers the first of the waves' policies that has not been submitted.
fn next_wave(api: &Api, assessment: &Assessment) -> Markup {
    let is_open = |policy: &&WavePolicy| {
        !api.core.ledger.read(|state| state.policies().contains_key(&PolicyName(policy.name.clone())))
    };
    let first = assessment.waves.iter().find_map(|wave| Some((wave, wave.policies.iter().find(is_open)?)));
    html! { @if !assessment.waves.is_empty() { div #next-step.screen-only role="group" aria-label="Next step" {
        @if let Some((wave, policy)) = first {
            p {
                "Wave " (wave.number) " is next, with " (counted(wave.tables, "table")) " (" (wave.title) "). "
                @if wave.policies.len() > 1 { "The next of its " (wave.policies.len()) " policies is " (policy.name) ". " }
                "You can change the rules and read the plan before you submit it."
            }
            a.button.primary href=(form_address(assessment, policy)) { "Open wave " (wave.number) }
        } @else {
            p { "Every wave has been submitted." }
            a.button.primary href="/console/policies" { "See the policies" }
        }
    } } }
}

pub(crate) async fn download(Visit(api, visitor): Visit, Path((name, file)): Path<(String, String)>) -> Reply {
    let assessment = assessments::result(&api, &visitor.caller, &name)?;
    let mut policies = assessment.waves.iter().flat_map(|wave| &wave.policies);
    let body = match (file.as_str(), policies.find(|policy| file.strip_suffix(".yaml") == Some(&policy.name))) {
        ("assessment.html", _) => filed(&assessment).into_response(),
        ("assessment.csv", _) => {
            ([(CONTENT_TYPE, "text/csv; charset=utf-8")], assessments::csv(&assessment)?).into_response()
        }
        ("assessment.json", _) => axum::Json(&*assessment).into_response(),
        (_, Some(policy)) => policy.document.clone().into_response(),
        _ => return Err(ApiError::not_found(format!("the file {file}"), "choose one on the assessment's page")),
    };
    Ok(attachment(&file, body))
}

/// The API's route for the HTML file.
pub(crate) async fn file(Call(api, caller): Call, Path(name): Path<String>) -> Result<Response, ApiError> {
    Ok(filed(&*assessments::result(&api, &caller, &name)?).into_response())
}

/// One file that loads nothing and leads nowhere.
fn filed(assessment: &Assessment) -> Markup {
    let title = format!("Assessment of {}", assessment.connection);
    standalone(&title, html! { style { (PreEscaped(assets::STYLE.content)) } }, whole(assessment, None))
}

fn whole(assessment: &Assessment, own: Option<&str>) -> Markup {
    let totals = &assessment.totals;
    let colours = ["good", "asks", "bad", "over", "runs"];
    let statuses = TableStatus::ALL.into_iter().zip(colours);
    let statuses: Vec<Part> = statuses
        .map(|(status, kind)| Part { name: status.label().to_owned(), value: totals.count(status), kind })
        .collect();
    let sizes = |groups: &[TableGroup]| {
        let parts =
            groups.iter().take(BARS).map(|group| Part { name: group.name.clone(), value: group.bytes, kind: "runs" });
        chart::bars(&parts.collect::<Vec<_>>(), bytes)
    };
    html! {
        p.about { "As of " (local_time(assessment.at_millis)) "." }
        p.verdict { (number(totals.count(TableStatus::Ready))) " of " (counted(totals.tables - totals.count(TableStatus::View), "table")) " can be copied as they are." }
        dl.tiles {
            (tile("Data", bytes(totals.bytes), format!("in {}", counted(totals.partitions, "partition"))))
            (tile("Can be adopted", bytes(totals.adoptable_bytes), "without a copy"))
            (tile("Files", number(totals.files), format!("{} below 8 MiB", number(totals.small_files))))
            (tile("Still written", number(totals.active), "tables"))
        }
        div.columns {
            section.card { h2 { "Ready to copy?" } (chart::stacked("Tables", &statuses)) (chart::legend(&statuses)) }
            section.card { h2 { "Estimate" } @match &assessment.estimate {
                Some(estimate) => { (facts(estimate.lines().map(|(name, value)| (name, html! { (value) })).into())) p.hint { (estimate.basis()) } }
                None => p { "There is none: no sample could be measured." },
            } }
            section.card { h2 { "Largest databases" } (sizes(&assessment.databases)) }
            section.card { h2 { "Formats" } (sizes(&assessment.formats)) }
        }
        (listed("Waves", &["Wave", "Tables that are", ">Tables", ">Size", "Views after it", "Policies"], &assessment.waves, |wave| vec![
            html! { (wave.number) }, html! { (wave.title) }, html! { (number(wave.tables)) }, html! { (bytes(wave.bytes)) }, some_names(&wave.views, NAMED_TABLES, wave.views.len() as u64),
            html! { @for policy in &wave.policies { div { @match own {
                Some(own) => {
                    a href=(form_address(assessment, policy)) { (policy.name) }
                    " (" a href={ (own) "/" (policy.name) ".yaml" } aria-label={ "YAML of " (policy.name) } { "YAML" } ")"
                }
                None => (policy.name),
            } } } },
        ]))
        @if assessment.usage.is_empty() { p.hint { "No usage is imported, so the waves do not consider who reads the tables." } }
        @for import in &assessment.usage { p.hint { (import.summary) } (warnings(&import.warnings)) }
        (readiness(&assessment.readiness))
        (listed("Decisions and refusals", &["Cause", ">Tables", "For example", "What to do"], &assessment.causes, |cause| vec![
            html! { code { (cause.example.code) } br; small { (cause.status.label()) } }, html! { (number(cause.count)) },
            html! { (some_names(&cause.tables, NAMED_TABLES, cause.count)) br; small { (cause.example.what) ": " (cause.example.why) } }, prose(&cause.example.next),
        ]))
        (listed("Would stay only in the source", &["Tables", "Omission"], &assessment.omissions(), |(sentence, tables)| vec![
            some_names(tables, NAMED_TABLES, tables.len() as u64), html! { (sentence) },
        ]))
        @for list in assessment.lists() {
            (listed(list.title, &list.heads, &list.rows, |row| row.iter().map(|cell| html! { (cell) }).collect()))
        }
    }
}

/// A table with a title, or nothing without rows. A head that begins with `>` is that of numbers.
fn listed<T>(title: &str, heads: &[&str], rows: &[T], cells: impl Fn(&T) -> Vec<Markup>) -> Markup {
    let cells: Vec<Vec<Markup>> = rows.iter().take(LISTED).map(cells).collect();
    let mut table = Table::new(title, &cells).class("dense").heading(heads[0], |cells| &cells[0]);
    for (at, head) in heads.iter().enumerate().skip(1) {
        table = match head.strip_prefix('>') {
            Some(head) => table.number(head, |cells| &cells[at]),
            None => table.column(head, |cells| &cells[at]),
        };
    }
    html! { @if !rows.is_empty() {
        h2 { (title) }
        (table)
        @if rows.len() > LISTED { p.hint { (number((rows.len() - LISTED) as u64)) " more are in the CSV or JSON file." } }
    } }
}
