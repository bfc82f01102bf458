//! Records the steps of a check, and takes those that every service needs: name, port, ticket.

use std::net::ToSocketAddrs;
use std::time::{Duration, Instant};

use skein_engine_storage::{kerberos, sockets};
use skein_model::connection::{CheckResult, CheckStep, KerberosService};
use skein_model::problem::{Code, Problem};

pub(super) const CONNECT_TIME: Duration = Duration::from_secs(10);

/// A step failed, and is recorded.
pub(super) struct Stopped;

#[derive(Default)]
pub(super) struct Steps(pub(super) Vec<CheckStep>);

impl Steps {
    /// Records an outcome; `describe` says what a success found.
    pub(super) fn record<T>(
        &mut self,
        (step, subject): (&str, &str),
        outcome: Result<T, Problem>,
        describe: impl FnOnce(&T) -> String,
    ) -> Result<T, Stopped> {
        let (result, found, problem) = match &outcome {
            Ok(value) => (CheckResult::Ok, describe(value), None),
            Err(problem) => (CheckResult::Failed, problem.what.clone(), Some(without_retry(problem))),
        };
        let step = CheckStep { step: step.to_owned(), subject: subject.to_owned(), result, found, problem, node: None };
        if !self.0.contains(&step) {
            self.0.push(step);
        }
        outcome.map_err(|_| Stopped)
    }

    pub(super) fn skip(&mut self, (step, subject): (&str, &str), why: &str) {
        let (step, subject, found) = (step.to_owned(), subject.to_owned(), why.to_owned());
        self.0.push(CheckStep { step, subject, result: CheckResult::Skipped, found, problem: None, node: None });
    }

    pub(super) fn warn(&mut self, (step, subject): (&str, &str), problem: Problem) {
        let (step, subject, found) = (step.to_owned(), subject.to_owned(), problem.what.clone());
        self.0.push(CheckStep {
            step,
            subject,
            result: CheckResult::Warning,
            found,
            problem: Some(problem),
            node: None,
        });
    }

    /// Tries each address of a service. One that works is enough; the others' failures become warnings.
    pub(super) fn reach(
        &mut self,
        addresses: &[(String, u16)],
        service: Option<KerberosService<'_>>,
        code: Code,
    ) -> Result<(), Stopped> {
        let working = addresses.iter().filter(|(host, port)| self.reach_one(host, *port, service, code).is_ok());
        if working.count() == 0 {
            return Err(Stopped);
        }
        for step in self.0.iter_mut().filter(|step| step.result == CheckResult::Failed) {
            step.result = CheckResult::Warning;
        }
        Ok(())
    }

    fn reach_one(
        &mut self,
        host: &str,
        port: u16,
        service: Option<KerberosService<'_>>,
        code: Code,
    ) -> Result<(), Stopped> {
        let resolved = (host, port).to_socket_addrs().map_err(|error| {
            let next =
                "Correct the name, or this machine's DNS; a name service of HDFS needs hdfs-site.xml in hadoop.confDir";
            Problem::new(code, "The name does not resolve", format!("{host}: {error}"), next)
        });
        let ips = resolved.map(|found| found.map(|address| address.ip().to_string()).collect::<Vec<_>>());
        self.record(("name", host), ips, |ips| ips.join(", "))?;
        let address = format!("{host}:{port}");
        let connected = sockets::connect(host, port, Instant::now() + CONNECT_TIME).map_err(|error| {
            let next = "Check that the service runs on this port, and that no firewall blocks this node";
            Problem::new(code, "The port cannot be reached", format!("{address}: {error}"), next)
        });
        self.record(("port", &address), connected, |_| "open".to_owned())?;
        let Some(service) = service else { return Ok(()) };
        let principal = service.principal_on(host);
        let ticket = kerberos::log_in(service.client, &principal).map_err(|error| error.problem(code));
        let client = service.client.principal.as_deref().unwrap_or("the node's user");
        self.record(("ticket", &principal), ticket, |_| format!("issued to {client}")).map(drop)
    }
}

/// A migration retries by itself; a check does not.
fn without_retry(problem: &Problem) -> Problem {
    let next = problem.advice_without_retry().to_owned();
    Problem { next, ..problem.clone() }
}
