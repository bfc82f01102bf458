//! Saved views: names that people gave to what a list shows.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_model::problem::{Code, Problem};

use crate::access::{Permission, Rights, forbidden};

/// A view's number: the index of the entry that made it.
pub type ViewId = u64;

/// The callers that see a saved view.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum Audience {
    /// Only the caller that saved it.
    Own,
    /// Everybody whose token holds for this team.
    Team(String),
    /// Everybody.
    All,
}

/// A name for a filter with its order.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct View {
    /// Its name.
    pub name: String,
    /// The query of the list's address.
    pub query: String,
    /// Who finds it.
    pub audience: Audience,
    /// Who saved it.
    pub by: String,
    /// When, milliseconds since 1970.
    pub at_millis: u64,
}

impl View {
    /// Whether `name` with these rights finds it.
    #[must_use]
    pub fn is_for(&self, name: &str, rights: &Rights) -> bool {
        match &self.audience {
            Audience::Own => self.by == name,
            Audience::Team(team) => rights.cover(team),
            Audience::All => true,
        }
    }

    /// Refuses a deletion to who neither saved it nor administers what it is shared with.
    ///
    /// # Errors
    /// `FORBIDDEN`; `NOT_FOUND` for somebody else's own one.
    pub fn check_deletion(&self, name: &str, rights: &Rights) -> Result<(), Problem> {
        if !self.is_for(name, rights) {
            return Err(Problem::new(Code::NotFound, "the view", "there is none of this number", "list the views"));
        }
        let administers =
            rights.has(Permission::Administer) && (rights.teams.is_none() || self.audience != Audience::All);
        if self.by == name || administers {
            return Ok(());
        }
        let why = format!("{} saved it", self.by);
        Err(forbidden(&format!("the deletion of view {:?}", self.name), why, "ask them, or an administrator"))
    }
}

impl Audience {
    /// Refuses to share with whom the caller's rights do not reach. Who only looks saves for themselves.
    ///
    /// # Errors
    /// `FORBIDDEN`.
    pub fn check(&self, rights: &Rights) -> Result<(), Problem> {
        let what = "a shared view";
        match self {
            Self::Own => return Ok(()),
            Self::Team(team) => rights.check_team(team, what)?,
            Self::All if rights.teams.is_some() => {
                let why = format!("the token holds for {rights}, and this would be for everybody");
                return Err(forbidden(what, why, "share it with a team"));
            }
            Self::All => {}
        }
        if rights.has(Permission::Operate) || rights.has(Permission::Decide) {
            return Ok(());
        }
        let why = format!("the token's roles ({rights}) allow to look");
        Err(forbidden(what, why, "save it for yourself, or use a token that may do more"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::access::Role;

    fn view(audience: Audience) -> View {
        View { name: "mine".to_owned(), query: "phase=paused".to_owned(), audience, by: "ann".to_owned(), at_millis: 0 }
    }

    #[test]
    fn a_view_is_found_by_whom_it_is_for() {
        let (red, blue) = (Rights::of(Role::Viewer).within("red"), Rights::of(Role::Viewer).within("blue"));
        assert!(view(Audience::Own).is_for("ann", &blue) && !view(Audience::Own).is_for("bo", &Rights::all()));
        let team = view(Audience::Team("red".to_owned()));
        assert!(team.is_for("bo", &red) && !team.is_for("bo", &blue));
        assert!(view(Audience::All).is_for("bo", &blue));
    }

    #[test]
    fn it_is_deleted_by_who_saved_it_or_administers_its_audience() {
        let (team, admin) = (Rights::of(Role::Operator).within("red"), Rights::all().within("red"));
        let shared = view(Audience::Team("red".to_owned()));
        assert!(shared.check_deletion("ann", &team).is_ok() && shared.check_deletion("bo", &admin).is_ok());
        assert_eq!(shared.check_deletion("bo", &team).unwrap_err().code, Code::Forbidden);
        assert_eq!(view(Audience::All).check_deletion("bo", &admin).unwrap_err().code, Code::Forbidden);
        assert_eq!(view(Audience::Own).check_deletion("bo", &Rights::all()).unwrap_err().code, Code::NotFound);
    }

    #[test]
    fn nobody_shares_further_than_the_token_reaches() {
        let operator = Rights::of(Role::Operator).within("red");
        assert!(Audience::Team("red".to_owned()).check(&operator).is_ok());
        assert!(Audience::Team("blue".to_owned()).check(&operator).is_err());
        assert!(Audience::All.check(&operator).is_err());
        assert!(Audience::All.check(&Rights::of(Role::Approver)).is_ok());
        assert!(Audience::All.check(&Rights::of(Role::Viewer)).is_err());
        assert!(Audience::Own.check(&Rights::of(Role::Viewer)).is_ok());
    }
}
