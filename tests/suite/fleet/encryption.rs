//! The API over TLS: whom the command line trusts, what it says when it does not, and certificates that are renewed.

use std::path::{Path, PathBuf};
use std::time::{SystemTime, UNIX_EPOCH};

use skein_node_cluster::env::Env;
use skein_node_cluster::env::system::SystemEnv;
use skein_node_cluster::pki::{ApiNames, Authority, api_request};
use skein_testing::memory::MemoryHost;
use skein_tests::{Answer, Cli, Program, until};

use crate::support::{Config, Lake, Node, Scratch, own_host};

const DAY: u64 = 24 * 3600 * 1000;

fn now() -> u64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).expect("it is after 1970");
    u64::try_from(since.as_millis()).expect("it is long before the end of time")
}

fn config(scratch: &Scratch, listening: &str) -> Config {
    Config {
        program: Program::Node,
        slots: 1,
        host: own_host(),
        launcher: Vec::new(),
        advertises_name: false,
        listening: listening.to_owned(),
        connections: Lake::new(scratch.path()).connections(),
    }
}

/// The command line with a token that no authority lies beside.
fn from_elsewhere(scratch: &Scratch, node: &Node) -> Cli {
    let file = scratch.path().join("elsewhere").join("token");
    std::fs::create_dir_all(file.parent().expect("it lies in a folder")).expect("a folder can be made");
    std::fs::copy(node.token_file(), &file).expect("the token can be copied");
    Cli { token_file: Some(file), ..node.cli() }
}

#[track_caller]
fn refused(answer: Answer, words: &[&str]) {
    let answer = answer.ended_with(1);
    for word in words {
        assert!(answer.stderr.contains(word), "{word:?} in {}", answer.stderr);
    }
}

/// A certificate for `name` with its key and authority, signed so many days ago, as one file.
fn certificate(env: &Env, authority: &Authority, name: &str, days_ago: u64) -> String {
    let names = ApiNames::new([name.to_owned()]).expect("it is a name");
    let (key, csr) = api_request().expect("a key can be made");
    let signed = authority.sign_api(&csr, &names, env.entropy.as_ref(), now() - days_ago * DAY);
    format!("{}{}", key.pem(), signed.expect("it can be signed").chain)
}

#[test]
fn a_fleet_is_trusted_by_its_authority_and_by_nothing_else() {
    let scratch = Scratch::new("encryption");
    let config = config(&scratch, "");
    let first = Node::start(scratch.path(), "node-1", &config, None);
    assert!(first.api.starts_with("https://"), "{}", first.api);
    let token = first.cli().document(&["fleet", "token"]);
    let token = token["token"].as_str().expect("it is a text");
    let second = Node::start(scratch.path(), "node-2", &config, Some((&first.endpoint, token)));

    // What a node wrote lies beside its token: nobody has to name it.
    until("both are members", || {
        let view = second.cli().run(&["fleet", "show", "-o", "json"]);
        (view.code == 0 && view.json()["nodes"].as_array()?.len() == 2).then_some(())
    });
    let authority = first.token_file().with_file_name("ca.pem");
    let authority = authority.to_str().expect("it is a text");
    for node in [&first, &second] {
        let stranger = from_elsewhere(&scratch, node);
        refused(stranger.run(&["whoami"]), &["not trusted", "authority", "--ca-file", "ca.pem"]);
        stranger.run(&["whoami", "--ca-file", authority]).ended_with(0);
        let plain = Cli { server: node.api.replace("https://", "http://"), ..node.cli() };
        refused(plain.run(&["whoami"]), &["speaks TLS", &node.api]);
    }
    let other = Node::start(scratch.path(), "of-another-fleet", &self::config(&scratch, ""), None);
    let other = other.token_file().with_file_name("ca.pem");
    let other = ["whoami", "--ca-file", other.to_str().expect("it is a text")];
    refused(from_elsewhere(&scratch, &first).run(&other), &["not trusted", "authority"]);
}

#[test]
fn a_given_certificate_is_checked_by_callers_and_read_again_when_it_is_replaced() {
    let scratch = Scratch::new("given-certificate");
    let env = MemoryHost::new(1).env_without_data_plane();
    let company = Authority::create(env.files.as_ref(), env.entropy.as_ref(), now() - 400 * DAY).expect("it is made");
    let (file, authority) = (scratch.path().join("api.pem"), scratch.path().join("company.pem"));
    let write = |file: &Path, text: &str| std::fs::write(file, text).expect("it can be written");
    write(&authority, company.pem());
    write(&file, "no certificate");
    let path = file.display();
    let config = config(&scratch, &format!("tls: {{ certificate: {path}, key: {path} }}"));
    let mut broken = Node::spawn(scratch.path(), "broken", &config, None);
    assert_eq!(broken.ended(), Some(1));
    assert!(broken.log().contains("api.pem, which node.tls names, cannot be used"), "{}", broken.log());

    write(&file, &certificate(&env, &company, &config.host, 100));
    let node = Node::start(scratch.path(), "node-1", &config, None);
    let ask = || node.cli().run(&["whoami", "--ca-file", authority.to_str().expect("it is a text")]);
    refused(ask(), &["not trusted", "not valid at this time", "node.tls"]);
    write(&file, &certificate(&env, &company, "skein.example.com", 0));
    until("the one for another name is presented", || ask().stderr.contains("other names").then_some(()));
    refused(ask(), &["not trusted", "skein.example.com", "node.names"]);
    write(&file, &certificate(&env, &company, &config.host, 0));
    until("the good one is presented", || (ask().code == 0).then_some(()));
}

#[test]
fn a_node_renews_its_own_certificate() {
    let scratch = Scratch::new("renewal");
    let mut node = Node::start(scratch.path(), "node-1", &config(&scratch, ""), None);
    let (cli, data) = (node.cli(), PathBuf::from(node.token_file().parent().expect("it lies in the data folder")));
    cli.run(&["whoami"]).ended_with(0);
    node.terminate();
    assert_eq!(node.ended(), Some(0), "{}", node.log());
    let old = {
        let env = SystemEnv::open(&data).expect("the node has ended").env_without_data_plane();
        let authority = Authority::load(env.files.as_ref()).expect("it reads").expect("this node founded the fleet");
        certificate(&env, &authority, "localhost", 80)
    };
    let file = data.join("api.pem");
    std::fs::write(&file, &old).expect("it can be written");
    node.restart();
    node.cli().run(&["whoami"]).ended_with(0);
    let new = std::fs::read_to_string(&file).expect("it is there");
    assert_ne!(new, old);
}
