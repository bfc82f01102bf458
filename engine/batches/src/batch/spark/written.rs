//! Takes over the data files that Spark wrote for a batch. They are copied under the batch's own names first, so that Spark cannot
//! change them once they are proven. The read-back proves their rows; this module proves what the manifests will say of them.

use std::collections::BTreeMap;
use std::io::{self, BufReader};
use std::sync::Arc;

use arrow::array::{ArrayRef, NullArray, RecordBatch};
use arrow::datatypes::Schema;
use arrow::error::ArrowError;
use arrow::row::OwnedRow;
use parquet::arrow::{PARQUET_FIELD_ID_META_KEY, ProjectionMask};
use serde_json::Value;
use skein_engine_catalogs::iceberg::partition::Partitioner;
use skein_engine_catalogs::iceberg::schema::writer_schema;
use skein_engine_rows::dictionaries::unpack_batch;
use skein_engine_storage::failure::{OrFailure, OrInternal, of_io};
use skein_engine_storage::files::Unsynced;
use skein_model::data_plane::{Failure, StagedFile, StagedKind, StagingId};
use skein_model::plan::PlanTarget;
use skein_model::problem::{Code, Problem};
use skein_model::round::Partition;

use super::{folder, open, unreadable};
use crate::batch::failures::undecodable;
use crate::batch::sorter::Sorter;
use crate::batch::work::{Counters, Work, is_uniform};

const COPY_BUFFER_BYTES: usize = 4 << 20;

pub(crate) struct SparkFiles<'a> {
    work: &'a Work<'a>,
    partitioner: Option<Partitioner>,
    is_uniform: bool,
    /// The source partition whose rows each target partition has. Absent unless the table is followed, and once one has several.
    origins: Option<BTreeMap<String, &'a Partition>>,
}

impl<'a> SparkFiles<'a> {
    pub(crate) fn new(work: &'a Work<'a>) -> Result<Self, Failure> {
        let plan = work.plan();
        let origins = plan.follow.as_ref().map(|_| BTreeMap::new());
        Ok(Self { work, partitioner: Partitioner::of(&plan.target)?, is_uniform: is_uniform(plan), origins })
    }

    /// Notes rows that Skein has made of a source partition.
    pub(crate) fn expect(&mut self, source: &'a Partition, rows: &RecordBatch) -> Result<(), Failure> {
        let Some(mut origins) = self.origins.take() else { return Ok(()) };
        let rows = rows.slice(0, if self.is_uniform { 1 } else { rows.num_rows() });
        let rows = unpack_batch(&rows).or_internal("telling partitions apart")?;
        let mut partitions = self.partitions(&rows)?.into_iter();
        if partitions.all(|partition| *origins.entry(Value::from(partition).to_string()).or_insert(source) == source) {
            self.origins = Some(origins);
        }
        Ok(())
    }

    /// The source partition of each file, if none mixes them.
    pub(crate) fn origins_of(&self, files: &[StagedFile]) -> Option<Vec<Partition>> {
        let origins = self.origins.as_ref()?;
        let origin =
            |file: &StagedFile| origins.get(&Value::from(file.partition.clone()).to_string()).copied().cloned();
        files.iter().map(origin).collect()
    }

    pub(crate) fn take_over(&self) -> Result<(Vec<StagedFile>, Unsynced), Failure> {
        let work = self.work;
        let mut unsynced = Unsynced::new(work.files);
        let mut files = Vec::new();
        for (number, listed) in (0..).zip(folder(work)?.data_files(StagingId::of(work.request))?) {
            work.cancel.check()?;
            let location = work.path(number)?;
            let failed = |error| of_io("copying a data file of Spark", &location, &error);
            let from = work.files.open(&listed.location).map_err(|error| unreadable(&listed.location, &error))?;
            let mut writer = work.files.create_new(&location).map_err(failed)?;
            io::copy(&mut BufReader::with_capacity(COPY_BUFFER_BYTES, from.from(0)), &mut writer).map_err(failed)?;
            let file = work.finish_file(writer, &location, StagedKind::Data, listed.rows, Some(&mut unsynced));
            files.push(file.map_err(failed)?);
            Counters::add(&work.counters.rows_written, listed.rows);
        }
        unsynced.await_uploads().or_failure("writing a data file", &work.plan().target.location)?;
        for file in &mut files {
            file.partition = self.proven_partition(&file.location)?;
        }
        Ok((files, unsynced))
    }

    fn partitions(&self, rows: &RecordBatch) -> Result<Vec<Vec<Value>>, Failure> {
        let Some(partitioner) = &self.partitioner else { return Ok(vec![Vec::new()]) };
        Ok(partitioner.split(rows)?.into_iter().map(|part| part.partition).collect())
    }

    /// The partition of all rows of a file, which must have the target's field ids and order.
    fn proven_partition(&self, location: &str) -> Result<Vec<Value>, Failure> {
        let target = &self.work.plan().target;
        let (opened, builder) = open(self.work, location)?;
        if field_ids(builder.schema()) != field_ids(&writer_schema(target)) {
            return Err(self.wrong(location, "its columns have other field ids than the target's"));
        }
        let columns = layout_columns(target);
        if columns.is_empty() {
            return Ok(Vec::new());
        }
        let mask = ProjectionMask::roots(builder.parquet_schema(), columns.iter().copied());
        let broken = |error: ArrowError| undecodable(self.work.plan(), location, &opened, error);
        let sorter = Sorter::of(target);
        let mut partition = None;
        let mut last: Option<OwnedRow> = None;
        for rows in builder.with_projection(mask).build().map_err(|error| unreadable(location, &error))? {
            self.work.cancel.check()?;
            let rows = rows.and_then(|rows| at_positions(target, &columns, &rows)).map_err(broken)?;
            for found in self.partitions(&rows)? {
                if *partition.get_or_insert_with(|| found.clone()) != found {
                    return Err(self.wrong(location, "it has rows of several partitions"));
                }
            }
            if let Some(sorter) = &sorter {
                let keys = sorter.keys(&rows).map_err(broken)?;
                if !last.iter().map(OwnedRow::row).chain(keys.iter()).is_sorted() {
                    return Err(self.wrong(location, "its rows are not in the order of sortBy"));
                }
                last = keys.iter().next_back().map(|key| key.owned());
            }
        }
        partition.ok_or_else(|| self.wrong(location, "it has no rows, although its manifest counts some"))
    }

    fn wrong(&self, location: &str, why: &str) -> Failure {
        let next =
            "Nothing is published. Check Spark's settings for Iceberg, or take the table out of spec.spark; then retry";
        let problem = Problem::new(Code::Difference, format!("Spark's data file {location}"), why, next);
        Failure::permanent(problem.of(&self.work.plan().source.dataset))
    }
}

fn field_ids(schema: &Schema) -> Vec<&String> {
    schema.flattened_fields().into_iter().filter_map(|field| field.metadata().get(PARQUET_FIELD_ID_META_KEY)).collect()
}

/// The positions of the columns that partition or sort the table.
fn layout_columns(target: &PlanTarget) -> Vec<usize> {
    let names = target.partitioning.iter().map(|field| &field.column);
    let names: Vec<&String> = names.chain(target.sort.iter().map(|order| &order.column)).collect();
    (0..target.columns.len()).filter(|at| names.contains(&&target.columns[*at].name)).collect()
}

/// Puts the `columns` that were read at their positions in the target, with nulls between them.
fn at_positions(target: &PlanTarget, columns: &[usize], rows: &RecordBatch) -> Result<RecordBatch, ArrowError> {
    let nulls: ArrayRef = Arc::new(NullArray::new(rows.num_rows()));
    let array = |at: usize| columns.binary_search(&at).map_or(&nulls, |read| rows.column(read)).clone();
    let all = target.columns.iter().enumerate().map(|(at, column)| (&column.name, array(at), true));
    RecordBatch::try_from_iter_with_nullable(all)
}

#[cfg(test)]
mod tests {
    use std::io::{BufRead, Write};
    use std::net::TcpListener;

    use arrow::array::Int64Array;
    use parquet::arrow::ArrowWriter;
    use skein_engine_storage::files::{Files, ObjectStores};
    use skein_model::connection::{Connection, HiveFiles};
    use skein_model::problem::ProblemKind;
    use skein_model::secret::Secret;

    use super::*;
    use crate::batch::fixture::{FIRST, Warehouse, request, table};

    /// A store that sends the end of a file, and then refuses the keys.
    fn expiring_after_footer(content: Vec<u8>) -> Files {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let endpoint = format!("http://{}", listener.local_addr().unwrap());
        std::thread::spawn(move || {
            for mut stream in listener.incoming().map(Result::unwrap) {
                let lines = BufReader::new(&stream).lines().map(Result::unwrap);
                let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
                let (status, body) = match head.iter().find_map(|line| line.strip_prefix("range: bytes=-")) {
                    Some(tail) => {
                        let length = content.len();
                        let start = length - tail.parse::<usize>().unwrap();
                        let range = format!("content-range: bytes {start}-{}/{length}", length - 1);
                        (format!("206 x\r\netag: \"1\"\r\n{range}"), &content[start..])
                    }
                    None => ("400 x".to_owned(), b"<Error><Code>ExpiredToken</Code></Error>".as_slice()),
                };
                let head = format!("HTTP/1.1 {status}\r\nconnection: close\r\ncontent-length: {}\r\n\r\n", body.len());
                stream.write_all(&[head.as_bytes(), body].concat()).unwrap();
            }
        });
        let options = [
            ("aws_endpoint", endpoint.as_str()),
            ("aws_allow_http", "true"),
            ("aws_region", "us-east-1"),
            ("aws_access_key_id", "tester"),
            ("aws_secret_access_key", "secret"),
        ];
        let storage = options.map(|(name, value)| (name.to_owned(), Secret::new(value))).into();
        let connection = Connection::HiveFiles(HiveFiles { storage, ..HiveFiles::at("s3://lake") });
        Files::with_objects(Arc::default(), Arc::new(ObjectStores::new(Arc::default(), [&connection])))
    }

    #[test]
    fn a_refusal_of_the_store_keeps_its_kind_while_a_file_is_decoded() {
        let mut warehouse = Warehouse::new();
        let ids: ArrayRef = Arc::new(Int64Array::from_iter_values(0..100_000));
        warehouse.add("part-0", &table(vec![("id", ids.slice(0, 1))]));
        let plan = Arc::new(warehouse.plan("#target, sortBy: [{ column: id }]"));
        let schema = writer_schema(&plan.target);
        let mut writer = ArrowWriter::try_new(Vec::new(), Arc::clone(&schema), None).unwrap();
        writer.write(&RecordBatch::try_new(schema, vec![ids]).unwrap()).unwrap();
        warehouse.files = expiring_after_footer(writer.into_inner().unwrap());

        let failure = warehouse.with(&request(&plan, FIRST, &Arc::default()), |work| {
            SparkFiles::new(work).unwrap().proven_partition("s3://lake/0.parquet").unwrap_err()
        });
        assert_eq!(failure.problem.kind(), Some(ProblemKind::CredentialsRefused), "{failure}");
    }
}
