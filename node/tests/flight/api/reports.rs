//! Reports on many migrations, evidence bundles: what is in them, whose they are.

use std::collections::BTreeMap;
use std::io::Read;
use std::path::Path;

use axum::body::{Body, to_bytes};
use axum::http::{Method, Request, StatusCode};
use flate2::read::GzDecoder;
use serde_json::{Value, json};
use skein_ledger::Phase;
use skein_model::hash::Hash256;

use crate::support::browser::{Browser, token};
use crate::support::site::{Site, named_policy, policy, simulate};

/// Everything in an archive, by its path below the one folder.
pub(crate) fn unpacked(archive: &[u8]) -> BTreeMap<String, Vec<u8>> {
    let mut archive = tar::Archive::new(GzDecoder::new(archive));
    let entries = archive.entries().unwrap().map(|entry| {
        let mut entry = entry.unwrap();
        let path = entry.path().unwrap().display().to_string();
        let mut bytes = Vec::new();
        entry.read_to_end(&mut bytes).unwrap();
        (path.split_once('/').expect("one folder holds all").1.to_owned(), bytes)
    });
    entries.collect()
}

pub(crate) async fn download(site: &Site, token: &str, path: &str) -> (StatusCode, Vec<u8>) {
    let request = Request::builder().uri(path).header("authorization", format!("Bearer {token}"));
    let response = site.respond(request.body(Body::empty()).unwrap()).await;
    let status = response.status();
    (status, to_bytes(response.into_body(), usize::MAX).await.unwrap().into())
}

#[test]
fn a_report_says_what_became_of_the_migrations_and_what_proves_it() {
    simulate(async {
        let site = Site::with_tables(&["a", "b", "c"], 2, 5).await;
        site.apply(&policy("  clean: [{ dropDuplicates: exact }]")).await;
        site.until_committed().await;
        site.act("rollback", "a").await;
        site.until_phase("a", Phase::RolledBack).await;
        let report = site.get("/v1/reports?policy=p").await;
        let totals = &report["totals"];
        assert_eq!(totals["phases"], json!({ "committed": 2, "rolled_back": 1 }));
        assert_eq!(
            (&totals["rowsRead"], &totals["rowsWritten"], &totals["proven"]),
            (&json!(20), &json!(20), &json!(2))
        );
        let proofs = &report["proofs"];
        assert_eq!((&proofs["tables"], &proofs["missing"]), (&json!(2), &json!(0)));
        assert_eq!(proofs["removed"][0]["what"], "exact duplicates", "{proofs}");
        assert_eq!(proofs["checks"][0]["tables"], 2, "{proofs}");
        assert_eq!(site.get("/v1/reports?details=false").await["proofs"], Value::Null);
        let (status, table) = site.call(Method::GET, "/v1/reports.csv?team=team", "").await;
        let lines: Vec<&str> = table.split_terminator("\r\n").collect();
        assert_eq!((status, lines.len()), (StatusCode::OK, 4), "{table}");
        assert!(lines[1].starts_with("db.a,db.a,p,1,team,rolled_back,2026-01-01T"), "{table}");
        assert_eq!(site.get("/v1/reports?to=2025-12-31").await["datasets"], json!([]), "before the beginning");
        for wrong in ["from=yesterday", "to=2026-02-30", "from=2026-01-02&to=2026-01-01", "colour=red"] {
            let (status, _) = site.call(Method::GET, &format!("/v1/reports?{wrong}"), "").await;
            assert_eq!(status, StatusCode::BAD_REQUEST, "{wrong}");
        }
    });
}

#[test]
fn a_bundle_has_what_was_approved_byte_for_byte_and_the_same_ledger_gives_the_same_bytes() {
    simulate(async {
        let site = Site::with_tables(&["a", "b"], 2, 5).await;
        site.apply(&policy("  approval: { required: true }")).await;
        for table in ["a", "b"] {
            site.until_phase(table, Phase::Approval).await;
            site.approve(table).await;
        }
        site.until_committed().await;
        site.until_at_rest().await;
        let (status, archive) = download(&site, &site.token, "/v1/policies/p/bundle").await;
        assert_eq!(status, StatusCode::OK);
        tokio::time::sleep(std::time::Duration::from_secs(3600)).await;
        assert_eq!(download(&site, &site.token, "/v1/policies/p/bundle").await.1, archive, "an hour later");
        let files = unpacked(&archive);
        let sums = String::from_utf8(files["SHA256SUMS"].clone()).unwrap();
        let sums: BTreeMap<&str, &str> =
            sums.lines().map(|line| line.split_once("  ").unwrap()).map(|(sum, path)| (path, sum)).collect();
        assert_eq!(sums.len(), files.len() - 1, "{:?}", files.keys());
        for (path, bytes) in files.iter().filter(|(path, _)| *path != "SHA256SUMS") {
            assert_eq!(sums[path.as_str()], Hash256::of(bytes).to_string(), "{path}");
        }
        let plan = site.look("a", |migration| migration.plan.as_ref().unwrap().hash);
        let of_a: Vec<&String> = files.keys().filter(|path| path.starts_with("migrations/db.a-")).collect();
        let file = |name: &str| {
            &files[*of_a.iter().find(|path| path.ends_with(name)).unwrap_or_else(|| panic!("{name}: {of_a:?}"))]
        };
        assert_eq!(Hash256::of(file("/plan.json")), plan);
        let approved: Value = serde_json::from_slice(file("/migration.json")).unwrap();
        assert_eq!(approved["approved"][0], plan.to_string());
        let evidence: Value = serde_json::from_slice(file("/evidence.json")).unwrap();
        assert_eq!((&evidence["source"], &evidence["found"]["rows"]), (&evidence["kept"], &json!(10)));
        let stored = site.look("a", |migration| migration.intent.as_ref().unwrap().evidence);
        assert_eq!(Hash256::of(file("/record.json")), stored);
        let record: Value = serde_json::from_slice(file("/record.json")).unwrap();
        assert_eq!(record["number"], 0);
        assert_eq!(record["evidence"], evidence);
        assert!(String::from_utf8_lossy(file("/report.html")).contains("equals its source"));
        assert!(String::from_utf8_lossy(file("/target.expected")).ends_with(" 10\n"));
        assert!(!files.keys().any(|path| path.ends_with("missing.txt")));
        let page = String::from_utf8_lossy(&files["summary.html"]);
        assert!(page.contains("2 tables were published") && !page.contains("href=\"/"), "{page}");
        assert!(page.contains("Compared, and found equal"), "what all of them prove: {page}");
        let (status, one) = download(&site, &site.token, "/v1/migrations/db.a/bundle").await;
        assert_eq!((status, unpacked(&one).contains_key("summary.html")), (StatusCode::OK, false));
    });
}

/// Runs a command of the machine in a folder; whether it says yes, and what it says.
fn run(folder: &Path, program: &str, arguments: &[&str], environment: (&str, &str)) -> (bool, String) {
    let mut command = std::process::Command::new(program);
    let output = command.args(arguments).env(environment.0, environment.1).current_dir(folder).output().unwrap();
    (output.status.success(), String::from_utf8_lossy(&output.stdout).into_owned())
}

#[test]
fn somebody_without_skein_unpacks_a_bundle_and_checks_it_with_its_own_script() {
    let archive = simulate(async {
        let site = Site::with_tables(&["a", "b"], 2, 5).await;
        site.apply(&policy("")).await;
        site.until_committed().await;
        download(&site, &site.token, "/v1/policies/p/bundle").await.1
    });
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("it.tar.gz"), archive).unwrap();
    // Stands in for DuckDB: it finds what was recorded.
    std::fs::write(folder.path().join("duckdb"), "cat > queries; find migrations -name target.expected -exec cat {} +")
        .unwrap();
    assert!(run(folder.path(), "tar", &["xzf", "it.tar.gz"], ("A", "")).0);
    let inside = folder.path().join("skein-p");
    let check = |what: &str, duckdb: &str| run(&inside, "./check.sh", &[what], ("DUCKDB", duckdb));
    assert_eq!(check("files", ""), (true, "All files are as they were written.\n".to_owned()));
    assert_eq!(check("target", "sh ../duckdb"), (true, "All 2 targets are as they were recorded.\n".to_owned()));
    let queries = std::fs::read_to_string(inside.join("queries")).unwrap();
    assert_eq!(queries.matches("FROM iceberg_scan('").count(), 2, "{queries}");
    for (root, needs_httpfs) in [("/lake", false), ("s3://lake", true)] {
        let edit = format!("sed -i \"s|iceberg_scan('[^']*|iceberg_scan('{root}/t.json|\" migrations/*/target.sql");
        assert!(run(&inside, "sh", &["-c", &edit], ("A", "")).0);
        assert!(check("target", "sh ../duckdb").0);
        let queries = std::fs::read_to_string(inside.join("queries")).unwrap();
        assert_eq!(queries.contains("INSTALL httpfs"), needs_httpfs, "{queries}");
    }
    let (good, said) = check("target", "true");
    assert!(!good && said.contains("< db.a-"), "nothing was found: {said}");
    std::fs::write(inside.join("policy.yaml"), "another").unwrap();
    let (good, said) = check("files", "");
    assert!(!good && said.contains("policy.yaml: FAILED"), "{said}");
}

#[test]
fn reports_and_bundles_of_other_teams_do_not_exist() {
    simulate(async {
        let site = Site::with_tables(&["a", "b"], 1, 1).await;
        for (team, name, table) in [("red", "ours", "a"), ("blue", "theirs", "b")] {
            let document = named_policy(name, &format!("  source: {{ connection: legacy, include: [db.{table}] }}"));
            site.apply(&document.replace("owner: team", &format!("owner: {team}"))).await;
            site.until_phase(table, Phase::Committed).await;
        }
        let ann = token(&site, "ann", &["viewer"], Some("red")).await;
        let (_, all) = download(&site, &ann, "/v1/reports").await;
        let all: Value = serde_json::from_slice(&all).unwrap();
        assert_eq!((all["datasets"].as_array().unwrap().len(), &all["policies"][0]["policy"]), (1, &json!("ours")));
        let browser = Browser::signed_in(&site, &ann).await;
        for (path, status) in [
            ("policies/ours/bundle", StatusCode::OK),
            ("migrations/db.a/bundle", StatusCode::OK),
            ("reports?policy=ours", StatusCode::OK),
            ("policies/theirs/bundle", StatusCode::NOT_FOUND),
            ("migrations/db.b/bundle", StatusCode::NOT_FOUND),
            ("reports?policy=theirs", StatusCode::NOT_FOUND),
            ("reports.csv?policy=theirs", StatusCode::NOT_FOUND),
        ] {
            assert_eq!(download(&site, &ann, &format!("/v1/{path}")).await.0, status, "{path}");
            // What is packed is no text: the API's answer was read above.
            if !path.ends_with("bundle") || status != StatusCode::OK {
                assert_eq!(browser.get(&format!("/console/{path}")).await.status, status, "{path}");
            }
        }
        assert!(!browser.page("/console/reports").await.contains("theirs"));
    });
}

#[test]
fn the_page_of_reports_shows_the_period_and_leads_to_the_same_as_files() {
    simulate(async {
        let site = Site::with_tables(&["a", "b"], 1, 4).await;
        site.apply(&policy("")).await;
        site.until_committed().await;
        let browser = Browser::signed_in(&site, &site.token).await;
        let page = browser.page("/console/reports?policy=p&from=2026-01-01&team=").await;
        assert!(page.contains("2 tables were published; each was read back"), "{page}");
        assert!(page.contains("href=\"/console/reports.csv?policy=p&amp;from=2026-01-01\""), "{page}");
        let file = browser.get("/console/reports.csv?policy=p&from=2026-01-01").await;
        assert!(file.headers["content-disposition"].to_str().unwrap().starts_with("attachment"));
        assert_eq!(file.text.lines().count(), 3);
        let file = browser.get("/console/reports.json?policy=p").await;
        assert_eq!(serde_json::from_str::<Value>(&file.text).unwrap()["totals"]["phases"]["committed"], 2);
        assert!(browser.page("/console/reports?to=2025-01-01").await.contains("No migration ended or ran"));
    });
}
