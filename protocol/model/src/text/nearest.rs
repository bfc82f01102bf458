//! "Did you mean": the known word that is closest to an unknown one.

use strsim::osa_distance;

/// Words longer than this are never compared: the work grows with the product of the lengths.
const MAX_WORD_CHARS: usize = 64;

/// The closest of `known` to `word`, if it is close enough to be a slip.
pub fn nearest<'a>(word: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    if word.chars().count() > MAX_WORD_CHARS {
        return None;
    }
    let wanted = plain(word);
    let best = known
        .into_iter()
        .map(|candidate| (osa_distance(&wanted, &plain(candidate)), candidate))
        .min_by_key(|(d, _)| *d);
    let allowed = 1 + wanted.chars().count() / 4;
    best.filter(|(distance, candidate)| *distance <= allowed && *distance < candidate.len())
        .map(|(_, candidate)| candidate)
}

/// Whether `word` is so close to `known` that it can be refused as a typo. `phone` is not that close to `zone`, nor `ip` to `id`.
#[must_use]
pub fn is_typo(word: &str, known: &str) -> bool {
    let word = plain(word);
    let length = word.chars().count();
    let allowed = if length <= 2 { 0 } else { 1 + length / 8 };
    length <= MAX_WORD_CHARS && osa_distance(&word, &plain(known)) <= allowed
}

fn plain(text: &str) -> String {
    text.chars().filter(|c| c.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

#[cfg(test)]
mod tests {
    use super::nearest;

    #[test]
    fn slips_are_recognised_and_strangers_are_not() {
        let known = ["include", "exclude", "connection", "maxParallel", "add"];
        assert_eq!(nearest("inculde", known), Some("include"));
        assert_eq!(nearest("max_parallel", known), Some("maxParallel"));
        assert_eq!(nearest("Connection", known), Some("connection"));
        assert_eq!(nearest("after", known), None);
        assert_eq!(nearest("", known), None);
        assert_eq!(nearest(&"x".repeat(100_000), known), None);
    }
}
