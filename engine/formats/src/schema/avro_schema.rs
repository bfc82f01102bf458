//! Avro schemas: of files, and of tables.
//!
//! In: a schema's text. Out: [`Type`]s whose names are those in full. A type that holds itself is refused, as Hive does, and so are
//! types that hold each other many times over: no table's columns are like that.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use serde_json::{Map, Value};

/// Deepest nesting of types, references followed.
const MAX_DEPTH: usize = 64;
/// Most types, references followed.
const MAX_TYPES: usize = 100_000;

/// A type.
#[derive(Debug, Clone, PartialEq)]
pub struct Type {
    pub(crate) kind: Kind,
    /// What its plain values stand for.
    pub(crate) logical: Option<Logical>,
    /// It and all types within it, references followed.
    size: usize,
}

/// What a type's values are.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Kind {
    Null,
    Boolean,
    Int,
    Long,
    Float,
    Double,
    Bytes,
    String,
    Fixed { bytes: usize },
    Enum { symbols: Vec<String>, default: Option<String> },
    Array(Arc<Type>),
    Map(Arc<Type>),
    Record(Record),
    Union(Vec<Arc<Type>>),
}

/// A record's fields, and what it is called.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Record {
    pub(crate) name: String,
    /// Names that it had before, in full.
    pub(crate) aliases: Vec<String>,
    pub(crate) fields: Vec<Field>,
}

/// A field of a record.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Field {
    pub(crate) name: String,
    /// The `field-id` that Iceberg's writers add.
    pub(crate) id: Option<i32>,
    /// Names that it had before.
    pub(crate) aliases: Vec<String>,
    /// Its value in files that lack it.
    pub(crate) default: Option<Value>,
    pub(crate) of: Arc<Type>,
}

/// A logical type with what its properties say.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Logical {
    pub(crate) name: String,
    pub(crate) precision: Option<u64>,
    pub(crate) scale: Option<u64>,
    pub(crate) max_length: Option<u64>,
}

/// Why a schema is not used.
#[derive(Debug, thiserror::Error)]
pub enum SchemaError {
    /// It is none.
    #[error("{0}")]
    Damaged(String),
    /// It is one that no table has.
    #[error("{0}")]
    Unsupported(String),
}

fn damaged(why: impl Into<String>) -> SchemaError {
    SchemaError::Damaged(why.into())
}

impl Type {
    /// Reads a schema whose rows are records.
    pub(crate) fn parse(text: &[u8]) -> Result<Arc<Self>, SchemaError> {
        let schema: Value = serde_json::from_slice(text).map_err(|error| damaged(error.to_string()))?;
        let parsed = Names::default().read(&schema, "", 0)?;
        match parsed.kind {
            Kind::Record(_) => Ok(parsed),
            _ => Err(SchemaError::Unsupported("it is not a record".to_owned())),
        }
    }

    /// A type that has no logical meaning.
    pub(crate) fn plain(kind: Kind) -> Self {
        let size = match &kind {
            Kind::Array(inner) | Kind::Map(inner) => inner.size,
            Kind::Record(record) => record.fields.iter().map(|field| field.of.size).sum(),
            Kind::Union(branches) => branches.iter().map(|branch| branch.size).sum(),
            _ => 0,
        };
        Self { kind, logical: None, size: size + 1 }
    }

    /// The same type with a logical meaning.
    pub(crate) fn meaning(self, logical: Option<Logical>) -> Self {
        Self { logical, ..self }
    }

    /// The fields, if it is a record.
    pub(crate) fn fields(&self) -> &[Field] {
        match &self.kind {
            Kind::Record(record) => &record.fields,
            _ => &[],
        }
    }

    /// What it is called in sentences.
    pub(crate) fn shown(&self) -> String {
        let kind = match &self.kind {
            Kind::Null => "null",
            Kind::Boolean => "boolean",
            Kind::Int => "int",
            Kind::Long => "long",
            Kind::Float => "float",
            Kind::Double => "double",
            Kind::Bytes => "bytes",
            Kind::String => "string",
            Kind::Fixed { .. } => "fixed",
            Kind::Enum { .. } => "enum",
            Kind::Array(_) => "array",
            Kind::Map(_) => "map",
            Kind::Record(_) => "record",
            Kind::Union(branches) => {
                let branches: Vec<String> = branches.iter().map(|branch| branch.shown()).collect();
                return format!("union of {}", branches.join(", "));
            }
        };
        match &self.logical {
            Some(logical) => format!("{kind} ({})", logical.name),
            None => kind.to_owned(),
        }
    }
}

/// Types by their names in full.
#[derive(Default)]
struct Names {
    known: HashMap<String, Arc<Type>>,
    /// Those whose parts are being read.
    open: HashSet<String>,
}

impl Names {
    fn read(&mut self, schema: &Value, space: &str, depth: usize) -> Result<Arc<Type>, SchemaError> {
        if depth > MAX_DEPTH {
            return Err(SchemaError::Unsupported("its types nest too deep".to_owned()));
        }
        let read = match schema {
            Value::String(name) => return self.named(name, space),
            Value::Array(branches) => {
                let branches = branches.iter().map(|branch| self.read(branch, space, depth + 1));
                Arc::new(Type::plain(Kind::Union(branches.collect::<Result<_, _>>()?)))
            }
            Value::Object(members) => self.object(members, space, depth)?,
            other => return Err(damaged(format!("{other} is not a type"))),
        };
        if read.size > MAX_TYPES {
            return Err(SchemaError::Unsupported("its types hold each other too many times".to_owned()));
        }
        Ok(read)
    }

    fn object(&mut self, members: &Map<String, Value>, space: &str, depth: usize) -> Result<Arc<Type>, SchemaError> {
        let kind = members.get("type").ok_or_else(|| damaged("a type has no type"))?;
        let Value::String(kind) = kind else { return self.read(kind, space, depth + 1) };
        let part = |key: &str| members.get(key).ok_or_else(|| damaged(format!("{kind} without {key}")));
        let kind = match kind.as_str() {
            "array" => Kind::Array(self.read(part("items")?, space, depth + 1)?),
            "map" => Kind::Map(self.read(part("values")?, space, depth + 1)?),
            "record" | "error" | "enum" | "fixed" => return self.define(kind, members, space, depth),
            other => {
                let named = self.named(other, space)?;
                // Kafka Connect and Debezium name their own types of times and numbers in this property.
                let of_connect = members.get("connect.name").and_then(Value::as_str);
                let of_connect = of_connect.map(|name| Logical {
                    name: name.to_owned(),
                    precision: None,
                    scale: None,
                    max_length: None,
                });
                return Ok(match logical(members).or(of_connect) {
                    None => named,
                    logical => Arc::new(Type::clone(&named).meaning(logical)),
                });
            }
        };
        Ok(Arc::new(Type::plain(kind).meaning(logical(members))))
    }

    /// Reads a type that has a name.
    fn define(
        &mut self,
        kind: &str,
        members: &Map<String, Value>,
        space: &str,
        depth: usize,
    ) -> Result<Arc<Type>, SchemaError> {
        let text = |key: &str| members.get(key).and_then(Value::as_str);
        let name = text("name").ok_or_else(|| damaged(format!("{kind} without name")))?;
        let name = full(name, text("namespace").unwrap_or(space));
        let inner = name.rsplit_once('.').map_or("", |(space, _)| space).to_owned();
        let list = |key: &str| members.get(key).and_then(Value::as_array);
        let kind = match kind {
            "fixed" => {
                let bytes = members.get("size").and_then(Value::as_u64).and_then(|size| usize::try_from(size).ok());
                Kind::Fixed { bytes: bytes.ok_or_else(|| damaged("a size is not a number"))? }
            }
            "enum" => {
                let symbols = list("symbols").ok_or_else(|| damaged("enum without symbols"))?;
                let default = text("default").map(str::to_owned);
                Kind::Enum { symbols: texts(Some(symbols)), default }
            }
            _ => {
                if !self.open.insert(name.clone()) {
                    return Err(holds_itself(&name));
                }
                let fields = list("fields").ok_or_else(|| damaged("a record's fields are no list"))?;
                let fields = fields.iter().map(|field| self.field(field, &inner, depth)).collect::<Result<_, _>>()?;
                self.open.remove(&name);
                let aliases = texts(list("aliases")).iter().map(|alias| full(alias, &inner)).collect();
                Kind::Record(Record { name: name.clone(), aliases, fields })
            }
        };
        let defined = Arc::new(Type::plain(kind).meaning(logical(members)));
        match self.known.insert(name.clone(), Arc::clone(&defined)) {
            Some(other) if other != defined => Err(damaged(format!("{name:?} is defined twice"))),
            _ => Ok(defined),
        }
    }

    fn field(&mut self, field: &Value, space: &str, depth: usize) -> Result<Field, SchemaError> {
        let name = field.get("name").and_then(Value::as_str).ok_or_else(|| damaged("a field has no name"))?;
        let of = field.get("type").ok_or_else(|| damaged(format!("field {name:?} has no type")))?;
        Ok(Field {
            name: name.to_owned(),
            id: field.get("field-id").and_then(Value::as_i64).and_then(|id| i32::try_from(id).ok()),
            aliases: texts(field.get("aliases").and_then(Value::as_array)),
            default: field.get("default").cloned(),
            of: self.read(of, space, depth + 1)?,
        })
    }

    fn named(&self, name: &str, space: &str) -> Result<Arc<Type>, SchemaError> {
        let kind = match name {
            "null" => Kind::Null,
            "boolean" => Kind::Boolean,
            "int" => Kind::Int,
            "long" => Kind::Long,
            "float" => Kind::Float,
            "double" => Kind::Double,
            "bytes" => Kind::Bytes,
            "string" => Kind::String,
            other => {
                // In the space that it stands in first, then without any.
                for name in [full(other, space).as_str(), other] {
                    if self.open.contains(name) {
                        return Err(holds_itself(name));
                    }
                    if let Some(known) = self.known.get(name) {
                        return Ok(Arc::clone(known));
                    }
                }
                return Err(damaged(format!("{other:?} is not known")));
            }
        };
        Ok(Arc::new(Type::plain(kind)))
    }
}

fn holds_itself(name: &str) -> SchemaError {
    SchemaError::Unsupported(format!("its type {name:?} is recursive"))
}

/// A name in full. One with a dot is that already, whatever space it stands in.
fn full(name: &str, space: &str) -> String {
    if name.contains('.') || space.is_empty() { name.to_owned() } else { format!("{space}.{name}") }
}

fn texts(list: Option<&Vec<Value>>) -> Vec<String> {
    list.into_iter().flatten().filter_map(Value::as_str).map(str::to_owned).collect()
}

fn logical(members: &Map<String, Value>) -> Option<Logical> {
    // Some tools write numbers as texts, and Java reads both.
    let number = |key: &str| {
        let value = members.get(key)?;
        value.as_u64().or_else(|| value.as_str()?.parse().ok())
    };
    let name = members.get("logicalType")?.as_str()?.to_owned();
    Some(Logical { name, precision: number("precision"), scale: number("scale"), max_length: number("maxLength") })
}
