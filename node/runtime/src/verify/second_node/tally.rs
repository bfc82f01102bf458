//! Counts the answers of the nodes that a table's owner has asked, and decides whether the owner may act.

use skein_ledger::fitness::Confirmation;

/// The result of one attempt.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Verdict {
    Confirmed,
    Differs,
    /// Too few nodes have answered.
    Undecided,
}

/// The answers so far.
///
/// Take three hosts, of which the owner and one other have the same stale mount. A majority would let the owner remove the rows
/// that only the third host sees. No node can tell which view is the current one, so before a step that can lose rows, one
/// dissent stops the table. An operator overrules a host by draining it.
pub(super) struct Tally {
    confirmation: Confirmation,
    asked: usize,
    answered: usize,
    confirming: usize,
    differing: usize,
    is_vetoed: bool,
}

impl Tally {
    pub(super) fn new(confirmation: Confirmation, asked: usize) -> Self {
        Self { confirmation, asked, answered: 0, confirming: 0, differing: 0, is_vetoed: false }
    }

    /// The confirmations that let the owner act. Half of the asked nodes form a majority together with the owner, which is never
    /// enough by itself.
    fn needed(&self) -> usize {
        match self.confirmation {
            Confirmation::IfAvailable | Confirmation::Required => self.asked.div_ceil(2).max(1),
            Confirmation::Unanimous => self.asked.max(1),
        }
    }

    /// The other nodes are spares, for the case that these do not agree.
    pub(super) fn asked_at_once(&self) -> usize {
        match self.confirmation {
            Confirmation::IfAvailable => self.needed(),
            Confirmation::Required | Confirmation::Unanimous => self.asked,
        }
    }

    pub(super) fn confirm(&mut self) {
        self.answered += 1;
        self.confirming += 1;
    }

    pub(super) fn dissent(&mut self, is_drained: bool) {
        self.answered += 1;
        self.differing += 1;
        self.is_vetoed |= self.confirmation != Confirmation::IfAvailable && !is_drained;
    }

    /// Counts a node that could not be reached, or could not read the table.
    pub(super) fn abstain(&mut self) {
        self.answered += 1;
    }

    /// Whether no further answer is needed.
    pub(super) fn is_complete(&self) -> bool {
        match self.confirmation {
            Confirmation::IfAvailable => self.confirming >= self.needed(),
            Confirmation::Required | Confirmation::Unanimous => self.answered == self.asked,
        }
    }

    pub(super) fn verdict(&self) -> Verdict {
        if self.is_vetoed {
            Verdict::Differs
        } else if self.confirming >= self.needed() && self.is_complete() {
            Verdict::Confirmed
        } else if self.differing > self.confirming {
            Verdict::Differs
        } else {
            Verdict::Undecided
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `y` confirms, `n` differs, `d` differs and is drained, `-` abstains, and `?` has not answered.
    fn verdict(confirmation: Confirmation, answers: &str) -> Verdict {
        let mut tally = Tally::new(confirmation, answers.len());
        for answer in answers.chars() {
            match answer {
                'y' => tally.confirm(),
                'n' | 'd' => tally.dissent(answer == 'd'),
                '-' => tally.abstain(),
                _ => {}
            }
        }
        tally.verdict()
    }

    #[test]
    fn one_dissent_stops_a_step_that_can_lose_rows() {
        for answers in ["n", "yn", "yyyn", "dd"] {
            assert_eq!(verdict(Confirmation::Required, answers), Verdict::Differs, "{answers}");
        }
        assert_eq!(verdict(Confirmation::IfAvailable, "ny"), Verdict::Confirmed);
    }

    #[test]
    fn a_majority_overrules_drained_and_unreachable_nodes() {
        for answers in ["y", "yd", "y-", "yy-d"] {
            assert_eq!(verdict(Confirmation::Required, answers), Verdict::Confirmed, "{answers}");
        }
    }

    #[test]
    fn too_few_answers_decide_nothing() {
        for answers in ["", "-", "y--", "y?"] {
            assert_eq!(verdict(Confirmation::Required, answers), Verdict::Undecided, "{answers}");
        }
        assert_eq!(verdict(Confirmation::IfAvailable, "y?"), Verdict::Confirmed);
        assert_eq!(verdict(Confirmation::Unanimous, "yy-"), Verdict::Undecided);
        assert_eq!(verdict(Confirmation::Unanimous, "yyy"), Verdict::Confirmed);
    }
}
