//! Runs a model's edits on the engine, and sends those that differ back to the model.

use std::collections::{BTreeSet, HashMap};

use anyhow::Result;
use skein_ledger::consumers::ProofLevel;

use crate::model::{Ask, Consultation, Exchange};
use crate::verify::Verifier;
use crate::{Files, Options, Scan};

impl Scan {
    /// Scans with the model's edits for statements that no rule can rewrite. With a verifier, each such edit runs on the engine.
    ///
    /// # Errors
    /// When `ask` fails, or the engine cannot be reached.
    pub fn with_model(files: &Files, options: &Options, ask: Ask<'_>, verifier: Option<&Verifier<'_>>) -> Result<Self> {
        let mut model = Consultation { ask, exchanges: HashMap::new() };
        loop {
            let scan = Self::consulting(files, options, &mut model)?;
            match verifier {
                Some(verifier) if scan.uses.iter().any(|one| model.is_untried(one)) => {
                    model.verify(scan, files, verifier)?
                }
                _ => return Ok(scan),
            }
        }
    }
}

impl Consultation<'_> {
    fn is_untried(&self, finding: &crate::Finding) -> bool {
        let is_open = |exchange: &Exchange| exchange.accepted.is_some() && exchange.proof.is_none();
        finding.consumer.by_model && self.exchanges.get(&finding.place).is_some_and(is_open)
    }

    /// Gives each untried reply a verdict, or rejects it.
    fn verify(&mut self, mut scan: Scan, files: &Files, verifier: &Verifier<'_>) -> Result<()> {
        let mut new = Scan::of(&scan.rewritten(files), verifier.options);
        let edited: BTreeSet<String> =
            scan.uses.iter().filter(|one| self.is_untried(one)).map(|one| one.consumer.file.clone()).collect();
        scan.scripts.retain(|name, _| edited.contains(name));
        // The reasons go to the model, which must see no values.
        Verifier { conceals_values: true, ..*verifier }.verify(&mut scan, &mut new)?;
        for finding in &scan.uses {
            if !self.is_untried(finding) {
                continue;
            }
            let exchange = self.exchanges.entry(finding.place).or_default();
            let evidence = finding.evidence.clone().unwrap_or_else(|| "it was not run".to_owned());
            match finding.consumer.level.unwrap_or(ProofLevel::Parses) {
                ProofLevel::Differs if finding.causes.is_empty() => {
                    exchange.rejected.extend(exchange.accepted.take().map(|sql| (sql, evidence)))
                }
                level => exchange.proof = Some((level, evidence)),
            }
        }
        Ok(())
    }
}
