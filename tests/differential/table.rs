//! A table as a metastore describes it: for Skein as a description file, for Hive's classes as an order.

use std::collections::BTreeMap;
use std::path::Path;

use serde_json::{Value, json};

/// Properties by their names.
pub(crate) type Properties = BTreeMap<String, String>;

/// Classes that read a table.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Classes {
    pub(crate) serde: &'static str,
    pub(crate) input: &'static str,
    pub(crate) output: &'static str,
}

const TEXT_INPUT: &str = "org.apache.hadoop.mapred.TextInputFormat";
const TEXT_OUTPUT: &str = "org.apache.hadoop.hive.ql.io.HiveIgnoreKeyTextOutputFormat";

pub(crate) const LAZY: Classes =
    Classes { serde: "org.apache.hadoop.hive.serde2.lazy.LazySimpleSerDe", input: TEXT_INPUT, output: TEXT_OUTPUT };
pub(crate) const CSV: Classes =
    Classes { serde: "org.apache.hadoop.hive.serde2.OpenCSVSerde", input: TEXT_INPUT, output: TEXT_OUTPUT };
pub(crate) const JSON: Classes =
    Classes { serde: "org.apache.hive.hcatalog.data.JsonSerDe", input: TEXT_INPUT, output: TEXT_OUTPUT };

pub(crate) const PARQUET: Classes = Classes {
    serde: "org.apache.hadoop.hive.ql.io.parquet.serde.ParquetHiveSerDe",
    input: "org.apache.hadoop.hive.ql.io.parquet.MapredParquetInputFormat",
    output: "org.apache.hadoop.hive.ql.io.parquet.MapredParquetOutputFormat",
};
pub(crate) const ORC: Classes = Classes {
    serde: "org.apache.hadoop.hive.ql.io.orc.OrcSerde",
    input: "org.apache.hadoop.hive.ql.io.orc.OrcInputFormat",
    output: "org.apache.hadoop.hive.ql.io.orc.OrcOutputFormat",
};
pub(crate) const AVRO: Classes = Classes {
    serde: "org.apache.hadoop.hive.serde2.avro.AvroSerDe",
    input: "org.apache.hadoop.hive.ql.io.avro.AvroContainerInputFormat",
    output: "org.apache.hadoop.hive.ql.io.avro.AvroContainerOutputFormat",
};

pub(crate) const SEQUENCE: Classes = Classes {
    serde: LAZY.serde,
    input: "org.apache.hadoop.mapred.SequenceFileInputFormat",
    output: "org.apache.hadoop.hive.ql.io.HiveSequenceFileOutputFormat",
};
pub(crate) const SEQUENCE_BINARY: Classes =
    Classes { serde: "org.apache.hadoop.hive.serde2.lazybinary.LazyBinarySerDe", ..SEQUENCE };
pub(crate) const RC: Classes = Classes {
    serde: "org.apache.hadoop.hive.serde2.columnar.ColumnarSerDe",
    input: "org.apache.hadoop.hive.ql.io.RCFileInputFormat",
    output: "org.apache.hadoop.hive.ql.io.RCFileOutputFormat",
};
pub(crate) const RC_BINARY: Classes =
    Classes { serde: "org.apache.hadoop.hive.serde2.columnar.LazyBinaryColumnarSerDe", ..RC };

impl Classes {
    /// Whether the files are SequenceFile or RCFile.
    pub(crate) fn is_container(self) -> bool {
        [SEQUENCE.input, RC.input].contains(&self.input)
    }
}

/// A table without its files.
#[derive(Debug, Clone)]
pub(crate) struct Table {
    /// Names and types.
    pub(crate) columns: Vec<(String, String)>,
    pub(crate) classes: Classes,
    /// The SerDe's properties.
    pub(crate) storage: Properties,
    /// The table's properties.
    pub(crate) properties: Properties,
    pub(crate) partition_columns: Vec<(String, String)>,
    pub(crate) partitions: Vec<Partition>,
}

/// A partition with a description of its own.
#[derive(Debug, Clone)]
pub(crate) struct Partition {
    /// Of the partition columns.
    pub(crate) values: Vec<String>,
    /// Its folder within the table's.
    pub(crate) folder: String,
    /// Its own columns, classes and properties.
    pub(crate) own: Table,
}

impl Table {
    pub(crate) fn new(classes: Classes, types: &[&str]) -> Self {
        let name = |index: usize| char::from(b'a' + u8::try_from(index).expect("tables have few columns")).to_string();
        let columns = types.iter().enumerate().map(|(index, text)| (name(index), (*text).to_owned())).collect();
        let (storage, properties) = (Properties::new(), Properties::new());
        Self { columns, classes, storage, properties, partition_columns: Vec::new(), partitions: Vec::new() }
    }

    /// The class's name without its package.
    pub(crate) fn serde_name(&self) -> &'static str {
        self.classes.serde.rsplit('.').next().expect("a text has a last part")
    }

    /// The same table with one property less, each.
    pub(crate) fn simpler(&self) -> Vec<Self> {
        let without = |key: &String| {
            let mut fewer = self.clone();
            if fewer.storage.remove(key).is_none() {
                fewer.properties.remove(key);
            }
            fewer
        };
        self.storage.keys().chain(self.properties.keys()).map(without).collect()
    }

    /// In one line, for people.
    pub(crate) fn told(&self) -> String {
        let columns: Vec<String> = self.columns.iter().map(|(name, text)| format!("{name} {text}")).collect();
        let mut text = format!("{} ({})", self.serde_name(), columns.join(", "));
        for (key, value) in self.storage.iter().chain(&self.properties) {
            text += &format!(" {key}={value:?}");
        }
        text
    }

    /// The description file's text; the files lie in `folder`.
    pub(crate) fn description(&self, folder: &Path) -> String {
        let columns: Vec<Value> =
            self.columns.iter().map(|(name, text)| json!({ "name": name, "type": text })).collect();
        let table = json!({
            "type": "EXTERNAL",
            "columns": columns,
            "serde": self.classes.serde,
            "input_format": self.classes.input,
            "storage": self.storage,
            "properties": self.properties,
            "location": folder,
        });
        json!({ "database": "default", "tables": { "t": table } }).to_string()
    }

    /// The words that `oracle/Orders.java` reads, after `word`.
    pub(crate) fn order(&self, word: &str, folder: &Path) -> Order {
        let mut order = Order::new(word);
        order.text("t");
        order.pairs(self.partition_columns.iter().map(|(name, text)| (name, text)));
        self.described(folder, &mut order);
        order.count(self.partitions.len());
        for partition in &self.partitions {
            order.count(partition.values.len());
            partition.values.iter().for_each(|value| order.text(value));
            partition.own.described(&folder.join(&partition.folder), &mut order);
        }
        order
    }

    /// What tables and partitions have in common.
    fn described(&self, folder: &Path, order: &mut Order) {
        order.pairs(self.properties.iter());
        order.text(&format!("file:{}", folder.display()));
        order.pairs(self.columns.iter().map(|(name, text)| (name, text)));
        order.text(self.classes.input);
        order.text(self.classes.output);
        order.text(self.classes.serde);
        order.pairs(self.storage.iter());
    }
}

/// What `oracle/Oracle.java` is told: texts and lists with their lengths.
pub(crate) struct Order(pub(crate) Vec<u8>);

impl Order {
    pub(crate) fn new(word: &str) -> Self {
        let mut order = Self(Vec::new());
        order.text(word);
        order
    }

    pub(crate) fn count(&mut self, count: usize) {
        self.0.extend(i32::try_from(count).expect("orders are small").to_be_bytes());
    }

    pub(crate) fn text(&mut self, text: &str) {
        self.bytes(text.as_bytes());
    }

    pub(crate) fn bytes(&mut self, bytes: &[u8]) {
        self.count(bytes.len());
        self.0.extend(bytes);
    }

    fn pairs<'a>(&mut self, pairs: impl Iterator<Item = (&'a String, &'a String)>) {
        let pairs: Vec<_> = pairs.collect();
        self.count(pairs.len());
        for (key, value) in pairs {
            self.text(key);
            self.text(value);
        }
    }
}
