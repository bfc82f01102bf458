//! Decides what a search finds, in every list that has one.

use skein_ledger::audit::Record;
use skein_model::glob::wildcard;

/// A search, in any letter case. An empty one finds everything.
#[derive(Debug, Clone)]
pub struct Search {
    text: String,
    /// Set if the text has a `*`.
    pattern: Option<Vec<char>>,
}

impl Search {
    /// A search for the whole of `text`.
    #[must_use]
    pub fn new(text: &str) -> Self {
        let text = text.trim().to_lowercase();
        let pattern = text.contains('*').then(|| text.chars().collect());
        Self { text, pattern }
    }

    /// One search for each word.
    #[must_use]
    pub fn words(text: Option<&str>) -> Vec<Self> {
        text.unwrap_or_default().split_whitespace().map(Self::new).collect()
    }

    /// Whether `text` contains the search, or a name that matches it as a pattern.
    #[must_use]
    pub fn finds(&self, text: &str) -> bool {
        self.finds_lowercase(&text.to_lowercase())
    }

    /// The same for a `text` in lower case. As in a policy, a pattern must match a whole name, because people act on the result:
    /// `shop.*` does not find `workshop.tools`.
    #[must_use]
    pub fn finds_lowercase(&self, text: &str) -> bool {
        let matches = |pattern: &Vec<char>| text.split([' ', ',', '\n']).any(|name| wildcard(pattern, name));
        text.contains(&self.text) || self.pattern.as_ref().is_some_and(matches)
    }

    /// The tables and partitions of an audit record that it finds.
    pub fn names_in<'a, A>(&self, record: &'a Record<A>) -> impl Iterator<Item = &'a String> {
        record.tables.iter().chain(&record.partitions).filter(|name| self.finds(name))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_part_is_found_anywhere_and_a_pattern_matches_whole_names() {
        for (search, text, is_found) in [
            ("", "shop.orders", true),
            (" Shop. ", "workshop.tools", true),
            ("shop.*", "Shop.Orders", true),
            ("shop.*", "workshop.tools", false),
            ("*.orders", "shop.orders_old", false),
            ("*.orders", "crm.leads, shop.orders, crm.notes", true),
            ("shop.*s", "shop.stock\nlake.items", false),
            ("count(*)", "the check count(*) > 0 failed", true),
        ] {
            assert_eq!(Search::new(search).finds(text), is_found, "{search} in {text}");
        }
    }
}
