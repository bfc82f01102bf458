//! Reads some pieces of a split text file.

use arrow::array::RecordBatch;
use skein_engine_formats::schema::decoding::DecodeFailure;
use skein_engine_formats::text::plain::PlainReader;
use skein_engine_formats::text::{TextPiece, TextReader};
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
        Ok(Box::new(Self { rows: reader(&piece)?, piece, counted }))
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
}
