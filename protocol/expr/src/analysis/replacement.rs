//! Decides whether a `regexp_replace` leaves the digits of a string as they are.
//!
//! Removing `[^0-9.]` from a price keeps its order. Replacing `^.* ([0-9]+):.*$` by `$1` leaves only the hour of a timestamp.

use std::iter::Peekable;
use std::str::Chars;

/// Whether every digit survives, in its order. A pattern that this function cannot judge gives `false`.
pub(super) fn keeps_digits(pattern: &str, replacement: &str) -> bool {
    let Some(groups) = groups_with_digits(pattern) else { return false };
    let references = replacement.split('$').skip(1).filter_map(|rest| rest.chars().next()?.to_digit(10));
    let kept: Vec<u32> = references.filter(|group| *group == 0 || groups.contains(group)).collect();
    kept == groups
}

/// The numbers of the groups that can match a digit. `None` if a digit can match outside of a group, or in a repeated or
/// nested one.
fn groups_with_digits(pattern: &str) -> Option<Vec<u32>> {
    let mut groups = Vec::new();
    let mut count = 0;
    let mut is_in_group = false;
    let mut chars = pattern.chars().peekable();
    while let Some(c) = chars.next() {
        let may_match_digit = match c {
            '(' if is_in_group || chars.peek() == Some(&'?') => return None,
            '(' => {
                count += 1;
                is_in_group = true;
                false
            }
            ')' => {
                is_in_group = false;
                // A repeated group captures only its last match.
                groups.last() == Some(&count) && matches!(chars.peek(), Some('*' | '+' | '{'))
            }
            '{' => {
                chars.find(|c| *c == '}')?;
                false
            }
            '[' => class_may_match_digit(&mut chars)?,
            '\\' => escape_may_match_digit(chars.next()?),
            other => other == '.' || other.is_ascii_digit(),
        };
        if may_match_digit && !is_in_group {
            return None;
        }
        if may_match_digit && groups.last() != Some(&count) {
            groups.push(count);
        }
    }
    Some(groups)
}

fn escape_may_match_digit(c: char) -> bool {
    c.is_ascii_alphanumeric() && !"DWsbtnrz".contains(c)
}

/// Reads a class up to its `]`.
fn class_may_match_digit(chars: &mut Peekable<Chars<'_>>) -> Option<bool> {
    let is_negated = chars.next_if_eq(&'^').is_some();
    let mut has_some = false;
    let mut has_all = false;
    loop {
        match chars.next()? {
            ']' => return Some(if is_negated { !has_all } else { has_some }),
            '[' | '&' => return None,
            '\\' => {
                let escaped = chars.next()?;
                has_some |= escape_may_match_digit(escaped) || chars.peek() == Some(&'-');
                has_all |= matches!(escaped, 'd' | 'w');
            }
            first => {
                let mut last = first;
                if chars.next_if_eq(&'-').is_some() {
                    last = chars.next_if(|c| *c != ']').unwrap_or(first);
                }
                has_some |= first <= '9' && last >= '0';
                has_all |= first <= '0' && last >= '9';
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn removing_units_and_moving_signs_keeps_the_digits() {
        for (pattern, replacement) in [
            (" *[$] *", ""),
            ("[^0-9.]", ""),
            (r"[^\d,-]", ""),
            (r"\s+", ""),
            ("^[A-Za-z]+,? ", ""),
            ("^[(](.+)[)]$", "-$1"),
            ("^(.*[0-9]) *([-+])$", "$2$1"),
            ("^(-?[0-9]+),([0-9]{1,2})$", "$1.$2"),
            ("^(.*[^A-Za-z ]) *[Cc][Rr][.]?$", "-$1"),
        ] {
            assert!(keeps_digits(pattern, replacement), "{pattern}");
        }
    }

    #[test]
    fn dropping_or_swapping_digits_does_not() {
        for (pattern, replacement) in [
            ("^.* ([0-9]+):.*$", "$1"),
            ("^(.*) (.*)$", "$2"),
            ("([0-9]+)/([0-9]+)", "$2$1"),
            (r"^\d{4}-", ""),
            (r"\S+ ", ""),
            ("[^1-9]", ""),
            ("[+-:]", ""),
            ("([0-9])+", "$1"),
            ("(?:a|1)", ""),
            ("[a", ""),
        ] {
            assert!(!keeps_digits(pattern, replacement), "{pattern}");
        }
    }
}
