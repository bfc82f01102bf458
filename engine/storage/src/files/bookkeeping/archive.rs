//! Finds the objects that must be restored before they can be read.
//!
//! Only a read tells. A listing has the storage class, but not whether an object is restored, or which tier Intelligent-Tiering has
//! chosen for it.

use std::io;

use object_store::{GetOptions, GetRange};
use skein_model::data_plane::Failure;

use super::try_side_by_side;
use crate::failure::OrFailure;
use crate::files::{Archived, Files};

impl Files {
    /// The positions of the archived objects among these, none of which may be empty.
    ///
    /// # Errors
    /// When the store refuses one for another reason than that it is archived or gone.
    pub fn archived(&self, locations: &[String]) -> Result<Vec<usize>, Failure> {
        let Some(first) = locations.first() else { return Ok(Vec::new()) };
        let ask = |location: &String| self.is_archived(location).or_failure("reading a source file", location);
        let answers = try_side_by_side(first, locations, ask)?;
        Ok((0..answers.len()).filter(|position| answers[*position]).collect())
    }

    fn is_archived(&self, location: &str) -> io::Result<bool> {
        let object = self.objects.object(location)?;
        let options = GetOptions { range: Some(GetRange::Bounded(0..1)), ..GetOptions::default() };
        match self.objects.wait(&object, async { object.get(options).await?.bytes().await }) {
            Err(error) if Archived::caused(&error) => Ok(true),
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
            // The batch that reads a file reports that it is gone.
            _ => Ok(false),
        }
    }
}
