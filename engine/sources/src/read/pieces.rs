//! Reads some pieces of a split text file.

use arrow::array::RecordBatch;
use skein_engine_formats::schema::decoding::DecodeFailure;
use skein_engine_formats::text::plain::PlainReader;
use skein_engine_formats::text::{BadLine, TextAccount, TextPiece, TextReader};
use skein_engine_storage::files::Opened;
use skein_model::evidence::ColumnReading;
use skein_model::source::SourceFile;

use super::Decode;

pub(super) enum PieceRows {
    Hive(Box<TextReader>),
    Plain(Box<PlainReader>),
}

pub(super) struct PieceDecoder {
    piece: TextPiece,
    rows: PieceRows,
    /// The rows that the inspection has counted.
    counted: Option<u64>,
    /// Counted when the first bad line needs its number.
    lines_before: Option<u64>,
}

impl PieceDecoder {
    pub(super) fn open(
        opened: Opened,
        file: &SourceFile,
        first: u32,
        count: u32,
        reader: impl FnOnce(&TextPiece) -> Result<PieceRows, DecodeFailure>,
    ) -> Result<Box<dyn Decode>, DecodeFailure> {
        let numbers = first as usize..first as usize + count as usize;
        if numbers.end > file.borders.len() + 1 {
            return Err(DecodeFailure::Conflict("it has fewer pieces than its batch names".to_owned()));
        }
        let piece = TextPiece::new(opened, file.piece_range(first, count))?;
        let counted = file.row_groups.get(numbers).map(|rows| rows.iter().sum());
        Ok(Box::new(Self { rows: reader(&piece)?, piece, counted, lines_before: None }))
    }
}

impl Decode for PieceDecoder {
    fn next_batch(&mut self, most: usize) -> Result<Option<RecordBatch>, DecodeFailure> {
        let batch = match &mut self.rows {
            PieceRows::Hive(reader) => reader.next_batch(most),
            PieceRows::Plain(reader) => reader.next_batch(most),
        };
        batch.map_err(|error| self.piece.locate(error).into())
    }

    fn rows(&self) -> Option<u64> {
        self.counted
    }

    fn unparsable(&self) -> Vec<ColumnReading> {
        match &self.rows {
            PieceRows::Hive(reader) => reader.unparsable(),
            PieceRows::Plain(reader) => reader.tallies(),
        }
    }

    fn account(&mut self) -> Option<&mut TextAccount> {
        Some(match &mut self.rows {
            PieceRows::Hive(reader) => reader.account(),
            PieceRows::Plain(reader) => reader.account(),
        })
    }

    fn take_bad_lines(&mut self) -> Result<Vec<BadLine>, DecodeFailure> {
        let mut lines = self.account().map(TextAccount::take_bad_lines).unwrap_or_default();
        for line in &mut lines {
            let before = match self.lines_before {
                Some(known) => known,
                None => *self.lines_before.insert(self.piece.lines_before()?),
            };
            line.number += before;
        }
        Ok(lines)
    }
}
