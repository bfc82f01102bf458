//! Java's charsets, by way of the encodings of the web (`encoding_rs`) and the places where the two differ.

use std::borrow::Cow;

use encoding_rs::Encoding;
use skein_model::source::TextEncoding;

use super::stray_bytes;

/// Java's names in lower case and without `-` and `_`, its canonical name, and the web's label of the nearest encoding.
const NAMES: [(&[&str], &str, &str); 31] = [
    (&["gbk", "cp936", "ms936", "windows936"], "GBK", "gbk"),
    (&["gb2312", "euccn"], "GB2312", "gbk"),
    (&["gb18030"], "GB18030", "gb18030"),
    (&["big5"], "Big5", "big5"),
    (&["shiftjis", "sjis", "mskanji"], "Shift_JIS", "shift_jis"),
    (&["windows31j", "ms932", "windows932"], "windows-31j", "shift_jis"),
    (&["eucjp"], "EUC-JP", "euc-jp"),
    (&["euckr", "ksc5601"], "EUC-KR", "euc-kr"),
    (&["ms949", "windows949", "xwindows949"], "x-windows-949", "euc-kr"),
    (&["koi8r", "koi8"], "KOI8-R", "koi8-r"),
    (&["koi8u"], "KOI8-U", "koi8-u"),
    (&["ibm866", "cp866"], "IBM866", "ibm866"),
    (&["windows1250", "cp1250"], "windows-1250", "windows-1250"),
    (&["windows1251", "cp1251"], "windows-1251", "windows-1251"),
    (&["windows1252", "cp1252"], "windows-1252", "windows-1252"),
    (&["windows1253", "cp1253"], "windows-1253", "windows-1253"),
    (&["windows1254", "cp1254"], "windows-1254", "windows-1254"),
    (&["windows1255", "cp1255"], "windows-1255", "windows-1255"),
    (&["windows1256", "cp1256"], "windows-1256", "windows-1256"),
    (&["windows1257", "cp1257"], "windows-1257", "windows-1257"),
    (&["windows1258", "cp1258"], "windows-1258", "windows-1258"),
    (&["usascii", "ascii"], "US-ASCII", "windows-1252"),
    (&["iso88591", "latin1", "l1"], "ISO-8859-1", "windows-1252"),
    (&["iso88592", "latin2", "l2"], "ISO-8859-2", "iso-8859-2"),
    (&["iso88594", "latin4", "l4"], "ISO-8859-4", "iso-8859-4"),
    (&["iso88595", "cyrillic"], "ISO-8859-5", "iso-8859-5"),
    (&["iso88597", "greek"], "ISO-8859-7", "iso-8859-7"),
    (&["iso88598", "hebrew"], "ISO-8859-8", "iso-8859-8"),
    (&["iso88599", "latin5", "l5"], "ISO-8859-9", "windows-1254"),
    (&["iso885913"], "ISO-8859-13", "iso-8859-13"),
    (&["iso885915", "latin9", "l9"], "ISO-8859-15", "iso-8859-15"),
];

/// Characters that Java has in the place of the web's, for the same bytes.
fn differences(name: &str) -> &'static [(char, char)] {
    match name {
        "Shift_JIS" | "EUC-JP" => &[
            ('\u{2015}', '\u{2014}'),
            ('\u{ff5e}', '\u{301c}'),
            ('\u{2225}', '\u{2016}'),
            ('\u{ff0d}', '\u{2212}'),
            ('\u{ffe0}', '\u{a2}'),
            ('\u{ffe1}', '\u{a3}'),
            ('\u{ffe2}', '\u{ac}'),
        ],
        "GB2312" => &[('\u{b7}', '\u{30fb}'), ('\u{2014}', '\u{2015}')],
        "KOI8-U" => &[('\u{45e}', '\u{255d}'), ('\u{40e}', '\u{256c}')],
        "windows-1255" => &[('\u{5ba}', char::REPLACEMENT_CHARACTER)],
        _ => &[],
    }
}

/// The encoding that Java calls `name`, if it is supported.
pub fn named(name: &str) -> Option<TextEncoding> {
    let plain = name.trim().to_ascii_lowercase().replace(['-', '_'], "");
    if plain == "utf8" {
        return Some(TextEncoding::Utf8);
    }
    Some(match NAMES.iter().find(|(names, ..)| names.contains(&plain.as_str()))?.1 {
        "US-ASCII" => TextEncoding::Ascii,
        "ISO-8859-1" => TextEncoding::Latin1,
        "windows-1252" => TextEncoding::Windows1252,
        other => TextEncoding::Other(other.to_owned()),
    })
}

/// Turns lines into UTF-8.
pub(crate) enum Charset {
    Utf8,
    /// The characters of the bytes from 128 on.
    SingleByte(Box<[char; 128]>),
    MultiByte(&'static Encoding, &'static [(char, char)]),
}

impl Charset {
    /// The decoder; an error for an encoding that only a later release knows.
    pub(crate) fn of(encoding: &TextEncoding) -> Result<Self, String> {
        let name = encoding.name();
        if encoding.is_utf8() {
            return Ok(Self::Utf8);
        }
        let label = NAMES.iter().find(|(_, known, _)| *known == name).map(|(.., label)| label.as_bytes());
        let web = label.and_then(Encoding::for_label).ok_or_else(|| format!("the encoding {name} is not supported"))?;
        if !web.is_single_byte() {
            return Ok(Self::MultiByte(web, differences(name)));
        }
        let character = |byte: u8| {
            let found =
                web.decode_without_bom_handling(&[byte]).0.chars().next().unwrap_or(char::REPLACEMENT_CHARACTER);
            match byte {
                _ if *encoding == TextEncoding::Ascii => char::REPLACEMENT_CHARACTER,
                ..0xa0 if name.starts_with("ISO") => char::from(byte),
                // The web fills the gaps of Windows' code pages with control characters.
                _ if found.is_control() => char::REPLACEMENT_CHARACTER,
                _ => as_in_java(found, differences(name)),
            }
        };
        let mut bytes = 128..=u8::MAX;
        Ok(Self::SingleByte(Box::new(std::array::from_fn(|_| character(bytes.next().expect("there are 128"))))))
    }

    /// `line` as a string, and whether it has bytes that are no characters.
    pub(crate) fn decode<'a>(&self, line: &'a [u8]) -> (Cow<'a, str>, bool) {
        let text: String = match self {
            Self::SingleByte(upper) if !line.is_ascii() => {
                let character =
                    |byte: &u8| byte.checked_sub(128).map_or(char::from(*byte), |at| upper[usize::from(at)]);
                line.iter().map(character).collect()
            }
            Self::MultiByte(web, differences) if !line.is_ascii() => {
                web.decode_without_bom_handling(line).0.chars().map(|found| as_in_java(found, differences)).collect()
            }
            _ => {
                let text = stray_bytes::decoded(line);
                let is_faulty = matches!(text, Cow::Owned(_));
                return (text, is_faulty);
            }
        };
        let is_faulty = text.contains(char::REPLACEMENT_CHARACTER);
        (text.into(), is_faulty)
    }
}

fn as_in_java(found: char, differences: &[(char, char)]) -> char {
    differences.iter().find(|(web, _)| *web == found).map_or(found, |(_, java)| *java)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_decoded_as_java_decodes_them() {
        for (name, bytes, text) in [
            ("cp1252", &b"\x80\x81\xe9"[..], "€\u{fffd}é"),
            ("ISO_8859-1", b"\x80\xe9", "\u{80}é"),
            ("ascii", b"a\xe9", "a\u{fffd}"),
            ("GBK", b"\xb1\xb1\xbe\xa9", "北京"),
            ("SJIS", b"\x83\x7c\x81\x60", "ポ〜"),
            ("MS932", b"\x81\x60", "～"),
            ("windows-1251", b"\xcc\xe8\xf0", "Мир"),
        ] {
            let (found, is_faulty) = Charset::of(&named(name).unwrap()).unwrap().decode(bytes);
            assert_eq!((found.as_ref(), is_faulty), (text, text.contains('\u{fffd}')), "{name}");
        }
        assert!(NAMES.iter().all(|(_, name, _)| Charset::of(&named(name).unwrap()).is_ok()));
        assert_eq!(named("UTF-16"), None);
    }
}
