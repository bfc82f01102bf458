//! Recognises personal data by a column's name and its values.

const PERSONAL_WORDS: [&str; 16] = [
    "ssn",
    "email",
    "mail",
    "phone",
    "mobile",
    "iban",
    "passport",
    "birthdate",
    "birthday",
    "dob",
    "firstname",
    "lastname",
    "surname",
    "fullname",
    "creditcard",
    "cardnumber",
];

/// Why a column probably holds personal data.
pub(crate) fn personal_sign(name: &str, values: &[&str]) -> Option<&'static str> {
    let is_mail = |value: &str| {
        value
            .split_once('@')
            .is_some_and(|(user, host)| !user.is_empty() && host.contains('.') && !value.trim().contains(' '))
    };
    let is_ssn = |value: &str| skein_model::shown::form(value) == "999-99-9999";
    let mostly = |test: &dyn Fn(&str) -> bool| values.iter().filter(|value| test(value)).count() * 2 > values.len();
    let lower = name.to_lowercase();
    let words: Vec<&str> = lower.split(|c: char| !c.is_alphanumeric()).collect();
    let mut names = words.iter().map(|word| (*word).to_owned()).chain(words.windows(2).map(<[&str]>::concat));
    if mostly(&is_mail) {
        Some("holds e-mail addresses")
    } else if mostly(&is_ssn) {
        Some("holds values in the form of social security numbers")
    } else {
        names.any(|word| PERSONAL_WORDS.contains(&word.as_str())).then_some("has the name of personal data")
    }
}
