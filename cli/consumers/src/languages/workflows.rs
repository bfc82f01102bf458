//! Reads configuration files: it dismisses their comments and labels, and reads the queries in Oozie's workflows.

use std::ops::Range;

use crate::code::{Code, indentation, range_in};
use crate::lexer::FILLER;
use crate::reader::script::{Script, surround};
use crate::reader::{Reader, Reading};
use crate::repository::{Engine, Runner, command_around};

pub(crate) fn read<'m>(reader: Reader<'_, 'm>, reading: &mut Reading<'m>) {
    let text = &*reader.source().text;
    if reader.source().is_xml() {
        let labels = pattern!(
            r#"(?s)<!--.*?-->|<(?:message|description|subject|body|artifactId)>[^<]*|<(?:action|ok|error|start|fork|join|path|case|default|decision|kill|dataset|data-in|data-out|coordinator|\w+-app)\s[^>]*"#
        );
        let labels: Vec<_> = labels.find_iter(text).map(|found| found.range()).collect();
        labels.iter().for_each(|label| reading.dismiss(label.clone()));
        for found in pattern!(r"(?s)<query>(?:\s*<!\[CDATA\[(.*?)]]>\s*|([^<]*))</query>").captures_iter(text) {
            let range = range_in(text, found.extract::<1>().1[0]);
            if !labels.iter().any(|label| label.contains(&range.start)) {
                read_query(reader, range, reading);
            }
        }
        return;
    }
    for found in pattern!(r#"(?m)"(?:description|comment|title|doc)"\s*:\s*"[^"]*|\s# [^"'\n]*$"#).find_iter(text) {
        reading.dismiss(found.range());
    }
    for found in pattern!(r"(?m)^ *(?:description|comment|title|doc) *[:=].*\n?").find_iter(text) {
        let depth = indentation(text, found.start() + found.as_str().trim_end().len()).len();
        let is_deeper = |line: &&str| line.trim().is_empty() || line.len() - line.trim_start().len() > depth;
        let more: usize = text[found.end()..].split_inclusive('\n').take_while(is_deeper).map(str::len).sum();
        reading.dismiss(found.start()..found.end() + more);
    }
}

fn read_query<'m>(reader: Reader<'_, 'm>, range: Range<usize>, reading: &mut Reading<'m>) {
    let text = &*reader.source().text;
    let action = command_around(reader.source(), range.start);
    let runner = Runner::named_in(&text[action.start..range.start]).next();
    let engine = runner
        .map_or_else(|| reader.unshown(&text[range.clone()], None), |runner| Engine::by_call(runner, "its action"));
    let is_cdata = text[..range.start].ends_with("[CDATA[");
    let mut code = Code::new(text);
    for (entity, character) in [("&lt;", '<'), ("&gt;", '>'), ("&amp;", '&')] {
        for found in text[range.clone()].matches(entity).map(|found| range_in(text, found)) {
            code.fill(found.clone(), FILLER);
            code.fill(found.end - 1..found.end, character);
        }
    }
    code.mask_templates(range.clone());
    reading.session = reader.session(&[(reader.file, action)]);
    reader.script(&Script { code: &code, range, engine, is_partial: false }, reading, &|unit, session| {
        surround(&code, unit, session);
        unit.spell(|edit| {
            edit.escape(|sql| {
                Some(if is_cdata { sql.to_owned() } else { sql.replace('&', "&amp;").replace('<', "&lt;") })
            })
        });
    });
}
