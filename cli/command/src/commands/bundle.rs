//! `bundle`: everything that proves migrations, in an archive for outsiders.

use std::fs::{self, File};
use std::io::{Read, Write};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};
use skein_terminal::Stream;

use crate::args::BundleArgs;
use crate::client::Client;
use crate::files::unwritable;
use crate::output::{self, note};

/// Bytes that are copied at once.
const BUFFER_BYTES: usize = 64 << 10;

pub(crate) fn run(client: &Client, arguments: &BundleArgs) -> Result<()> {
    let (path, name) = match (&arguments.policy, &arguments.migration) {
        (Some(policy), _) => (format!("/v1/policies/{policy}/bundle"), policy),
        (None, Some(migration)) => (format!("/v1/migrations/{migration}/bundle"), migration),
        (None, None) => bail!("nothing is named\nnext: name a migration, or a policy with --policy"),
    };
    let answer = client.download(&path)?;
    let file = arguments.file.clone().unwrap_or_else(|| PathBuf::from(format!("skein-{name}.tar.gz")));
    if file == Path::new("-") {
        let pipe = Stream::Out.into_pipe().context("the archive cannot be printed; name a file, or redirect it")?;
        copy(answer, &mut File::from(pipe))?;
        return Ok(());
    }
    // Half an archive must not be taken for a whole one.
    let part = PathBuf::from(format!("{}.part", file.display()));
    let written = File::create(&part).map_err(anyhow::Error::from).and_then(|mut open| copy(answer, &mut open));
    let written = written.and_then(|bytes| fs::rename(&part, &file).map(|()| bytes).map_err(Into::into));
    if written.is_err() {
        // What is left of it is of no use; the error that matters is the first.
        let _ = fs::remove_file(&part);
    }
    let bytes = written.with_context(|| unwritable(&file))?;
    note!("{}: {}; README.md in it says how it is checked", file.display(), output::bytes(bytes));
    Ok(())
}

fn copy(mut from: impl Read, to: &mut impl Write) -> Result<u64> {
    let (mut buffer, mut bytes) = (vec![0; BUFFER_BYTES], 0);
    loop {
        let read = from.read(&mut buffer).context("the node's answer broke off: ask again; its log says why")?;
        if read == 0 {
            to.flush()?;
            return Ok(bytes);
        }
        to.write_all(&buffer[..read])?;
        bytes += read as u64;
    }
}
