//! Gives our tokens to `sqlparser`. The column of a position in its tree is the number of the token, from 1.

use sqlparser::ast::Query;
use sqlparser::dialect::SparkSqlDialect;
use sqlparser::parser::{Parser, ParserOptions};
use sqlparser::tokenizer::{Location, Span as TreeSpan, Token as T, TokenWithSpan};

use crate::lexer::{Cursor, Kind, Span, Token};

/// Deepest nesting of queries and expressions.
const MAX_DEPTH: usize = 200;

/// After these, `:name` is a parameter.
const BEFORE_VALUES: &str = "=|<|>|<=|>=|<>|!=|(|,|AND|BETWEEN|LIKE|LIMIT";

/// A part of a query: tokens of the statement, or keywords that make a query of them.
pub(super) enum Piece {
    Tokens(Span),
    Words(&'static str),
}

/// Where something cannot be parsed, and why.
pub(crate) type Unparsed = (usize, String);

pub(super) fn token_of(span: TreeSpan) -> Option<usize> {
    usize::try_from(span.start.column).ok()?.checked_sub(1)
}

pub(super) fn query(tokens: &[Token<'_>], pieces: &[Piece]) -> Result<Box<Query>, Unparsed> {
    let mut given = Vec::new();
    for piece in pieces {
        match piece {
            Piece::Words(words) => given.extend(words.split(' ').map(|word| TokenWithSpan::wrap(symbol(word)))),
            Piece::Tokens(span) => translate(Cursor::within(tokens, span), &mut given),
        }
    }
    let options = ParserOptions::new().with_trailing_commas(false);
    let parser = Parser::new(&SparkSqlDialect {}).with_options(options).with_recursion_limit(MAX_DEPTH);
    let mut parser = parser.with_tokens_with_locations(given);
    let outcome = parser.parse_query().and_then(|query| parser.expect_token(&T::EOF).map(|_| query));
    outcome.map_err(|error| {
        let said = error.to_string();
        let named = said.rsplit_once("Column: ").and_then(|(_, column)| column.parse::<usize>().ok());
        let token = tokens.get(named.map_or(tokens.len(), |column| column - 1));
        let found = token.map_or_else(|| "the end".to_owned(), |token| skein_model::shown::shortened(token.text, 40));
        (token.or(tokens.last()).map_or(0, |token| token.start), format!("its SQL cannot be parsed at {found}"))
    })
}

/// Leaves out what `sqlparser` lacks and what names no table or column.
fn translate(mut cursor: Cursor<'_>, given: &mut Vec<TokenWithSpan>) {
    let mut window = 0..0;
    while let Some(token) = cursor.tokens.get(cursor.at) {
        let (at, last) = (cursor.at, given.last().map(|last| &last.token));
        let follows = |words: &str| at > 0 && cursor.tokens[at - 1].is(words);
        let is_amount = matches!(last, Some(T::Number(..))) && at > 1 && cursor.tokens[at - 2].is("+|-");
        let is_type =
            follows("AS") && token.is("ARRAY|MAP|STRUCT") && cursor.tokens.get(at + 1).is_some_and(|next| next.is("<"));
        let is_raw = token.is("R|X")
            && cursor.tokens.get(at + 1).is_some_and(|next| next.kind == Kind::Text && next.start == token.end());
        cursor.at += 1;
        if token.is("OVER") {
            let mut ahead = cursor;
            window = ahead.group().unwrap_or_default();
        }
        let translated = match token.kind {
            Kind::Text if matches!(last, Some(T::SingleQuotedString(_))) => continue,
            Kind::Text => T::SingleQuotedString(String::new()),
            Kind::Number => T::Number("1".to_owned(), false),
            Kind::Quoted => T::make_word(&token.content(), Some('`')),
            Kind::Word if is_raw || (is_amount && token.is("DAYS|MONTHS|YEARS")) => continue,
            Kind::Word if token.is("TABLESAMPLE") && cursor.group().is_some() => continue,
            Kind::Word if is_type => {
                cursor.at = cursor.find(")").unwrap_or(cursor.at);
                T::make_keyword("STRING")
            }
            Kind::Word if token.is("MINUS") && cursor.sees("SELECT|(|ALL") => T::make_keyword("EXCEPT"),
            Kind::Word if token.is("DISTRIBUTE|SORT") && cursor.sees("BY") && window.contains(&at) => {
                T::make_keyword(if token.is("SORT") { "ORDER" } else { "PARTITION" })
            }
            // Spark takes these keywords as names.
            Kind::Word if token.is("FROM") && cursor.sees(",") || token.is("ALL|ANY|SOME") && cursor.sees(".") => {
                T::make_word(token.text, Some('`'))
            }
            Kind::Word => T::make_word(&token.content(), None),
            Kind::Symbol if token.is("?") || token.is(":") && follows(BEFORE_VALUES) && cursor.name().is_some() => {
                symbol("1")
            }
            Kind::Symbol => symbol(token.text),
        };
        let place = Location::new(1, at as u64 + 1);
        given.push(TokenWithSpan::new(translated, TreeSpan::new(place, place)));
    }
}

fn symbol(text: &str) -> T {
    match text {
        "(" => T::LParen,
        ")" => T::RParen,
        "[" => T::LBracket,
        "]" => T::RBracket,
        "," => T::Comma,
        "." => T::Period,
        ":" => T::Colon,
        "::" => T::DoubleColon,
        "=" | "==" | "<=>" => T::Eq,
        "<>" | "!=" => T::Neq,
        "<" => T::Lt,
        ">" => T::Gt,
        "<=" => T::LtEq,
        ">=" => T::GtEq,
        "+" => T::Plus,
        "-" | "~" => T::Minus,
        "*" => T::Mul,
        "/" | "&" | "|" | "^" => T::Div,
        "%" => T::Mod,
        "!" => T::ExclamationMark,
        "||" => T::StringConcat,
        "->" => T::Arrow,
        "=>" => T::RArrow,
        "1" => T::Number(text.to_owned(), false),
        word if word.starts_with(|c: char| c.is_ascii_alphabetic()) => T::make_keyword(word),
        other => T::Char(other.chars().next().unwrap_or('?')),
    }
}
