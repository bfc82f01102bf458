//! A real node on stand-ins for Google Cloud Storage, and for S3's regions and rights. The stories are in `tests/python/stores`.

use skein_tests::{Program, Service, python, run, without_clouds};

fn story(arguments: &[&str]) {
    let mut command = without_clouds(python());
    command.arg(concat!(env!("CARGO_MANIFEST_DIR"), "/python/stores/cloud_stories.py"));
    command.arg(Program::Node.path().with_file_name("")).args(arguments);
    run(command, "").ended_with(0);
}

#[test]
fn a_table_lives_on_google_and_encoded_objects_are_read_as_they_are_stored() {
    story(&["google"]);
}

#[test]
fn a_table_is_copied_between_unknown_regions_and_only_a_data_key_with_two_slashes_is_refused() {
    story(&["regions"]);
}

#[test]
fn a_missing_right_is_named_and_is_no_outage() {
    story(&["rights"]);
}

#[test]
fn a_wrong_setting_is_named_and_is_no_outage() {
    // No client trusts its certificate, so it needs no store behind it.
    let front = Service::start_with("tls", &["127.0.0.1:1"]);
    story(&["settings", front.text("url")]);
}

/// `skein copy` against services that throttle it or refuse its credentials.
fn trouble(name: &str) {
    let mut command = without_clouds(python());
    command.arg(concat!(env!("CARGO_MANIFEST_DIR"), "/python/stores/troubles.py"));
    command.arg(Program::Node.path().with_file_name("")).arg(name);
    run(command, "").ended_with(0);
}

#[test]
fn a_table_is_copied_under_a_rate_limit_with_few_refused_reads() {
    trouble("rate_limit");
}

#[test]
fn workers_get_the_keys_of_a_program_from_the_node_and_survive_their_expiry() {
    trouble("key_program");
}

#[test]
fn expired_keys_are_named_at_every_step_of_a_copy() {
    trouble("expired_keys");
}

#[test]
fn a_copy_continues_from_its_batches_with_renewed_keys() {
    trouble("renewed_keys");
}

#[test]
fn a_copy_that_starts_again_removes_the_files_of_its_unfinished_batch() {
    trouble("keys_expired_in_first_batch");
}

#[test]
fn an_upload_is_repeated_after_throttling_and_after_a_conflict() {
    trouble("refused_uploads");
}

#[test]
fn a_bucket_with_requester_pays_is_read_with_the_option_that_its_refusal_names() {
    trouble("requester_pays");
}

#[test]
fn an_archived_text_file_is_named_and_a_window_avoids_it() {
    trouble("archived_text");
}

#[test]
fn a_repeated_copy_names_keys_that_are_still_expired() {
    trouble("keys_still_expired");
}

#[test]
fn a_catalog_that_needs_a_login_says_so_at_once() {
    trouble("login");
}
