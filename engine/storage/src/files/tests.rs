use super::*;

fn files() -> Files {
    Files::new(Arc::default())
}

impl Files {
    fn fsyncs(&self) -> u64 {
        self.fsyncs.load(Ordering::Relaxed)
    }
}

fn text(path: &Path) -> &str {
    path.to_str().unwrap()
}

#[test]
fn a_finished_file_has_the_length_and_hash_that_a_reader_finds() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("a/b/c.parquet");
    let all = files();
    let mut writer = all.create_new(text(&path)).unwrap();
    for chunk in [&b"some"[..], b"", &[7; 1_000_000], b"bytes"] {
        writer.write_all(chunk).unwrap();
    }
    let finished = writer.finish().unwrap();
    assert_eq!(finished.0, 1_000_009);
    assert_eq!(finished, all.hash(text(&path)).unwrap());
    assert!(all.fsyncs() >= 4, "two folders, the file and its name");
}

#[test]
fn a_small_file_that_was_read_at_once_answers_as_one_on_the_disk() {
    use parquet::file::reader::ChunkReader;
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("small");
    fs::write(&path, b"0123456789").unwrap();
    let [on_disk, loaded] =
        [files(), files().reading([WantedFile::whole(text(&path), 0)])].map(|files| files.open(text(&path)).unwrap());
    assert!(!on_disk.is_in_memory());
    assert!(loaded.is_in_memory());
    for (at, length) in [(0, 10), (3, 4), (8, 4), (10, 0), (10, 1), (11, 1), (1 << 40, 1)] {
        let read = |opened: &Opened| {
            let mut buffer = vec![0; length];
            (opened.read_at(&mut buffer, at).unwrap(), buffer, opened.get_bytes(at, length).ok())
        };
        assert_eq!(read(&loaded), read(&on_disk), "{length} bytes at {at}");
    }
}

#[test]
fn a_name_that_exists_is_refused_even_as_a_dangling_link() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("taken");
    files().create_new(text(&path)).unwrap().finish().unwrap();
    assert_eq!(files().create_new(text(&path)).unwrap_err().kind(), io::ErrorKind::AlreadyExists);
    let link = folder.path().join("link");
    std::os::unix::fs::symlink(folder.path().join("nowhere"), &link).unwrap();
    assert_eq!(files().create_new(text(&link)).unwrap_err().kind(), io::ErrorKind::AlreadyExists);
}

#[test]
fn an_unfinished_file_is_removed() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("part");
    let mut writer = files().create_new(text(&path)).unwrap();
    writer.write_all(b"half").unwrap();
    assert!(path.exists());
    drop(writer);
    assert!(!path.exists());
}

#[test]
fn writing_the_same_bytes_again_succeeds_and_other_bytes_are_refused() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("metadata/x.json");
    let all = files();
    all.write_new(text(&path), b"{}").unwrap();
    all.write_new(text(&path), b"{}").unwrap();
    for other in [&b"{"[..], b"{} ", b""] {
        assert_eq!(all.write_new(text(&path), other).unwrap_err().kind(), io::ErrorKind::AlreadyExists);
    }
    assert_eq!(fs::read(&path).unwrap(), b"{}");
    let left: Vec<_> = fs::read_dir(path.parent().unwrap()).unwrap().map(|entry| entry.unwrap().file_name()).collect();
    assert_eq!(left, ["x.json"], "no temporary file stays");
}

#[test]
fn a_folder_that_was_removed_is_made_again() {
    let folder = tempfile::tempdir().unwrap();
    let all = files();
    let path = folder.path().join("t/data/1.parquet");
    all.write_new(text(&path), b"1").unwrap();
    fs::remove_dir_all(folder.path().join("t")).unwrap();
    all.write_new(text(&path), b"1").unwrap();
    assert!(path.exists());
}

#[test]
fn a_second_name_costs_one_sync_and_never_replaces_a_file() {
    let folder = tempfile::tempdir().unwrap();
    let [draft, free, taken] = ["draft", "free", "taken"].map(|name| folder.path().join(name));
    files().write_new_set(&[(text(&draft), b"new"), (text(&taken), b"old")]).unwrap();
    let all = files();
    assert!(all.link(text(&draft), text(&free)).unwrap());
    assert_eq!(all.fsyncs(), 1, "the folder");
    assert_eq!(fs::read(&free).unwrap(), b"new");
    assert!(!all.link(text(&draft), text(&taken)).unwrap());
    assert_eq!(fs::read(&taken).unwrap(), b"old");
    assert!(!all.link("s3://lake/draft", "s3://lake/free").unwrap());
}

#[test]
fn known_folders_are_not_forced_to_the_disk_again() {
    let folder = tempfile::tempdir().unwrap();
    let all = files();
    all.write_new(text(&folder.path().join("t/data/1")), b"1").unwrap();
    let before = all.fsyncs();
    all.write_new(text(&folder.path().join("t/data/2")), b"1").unwrap();
    assert_eq!(all.fsyncs() - before, 2, "the file and its name");
}

#[test]
fn folders_that_another_process_made_durable_are_not_forced_to_the_disk_again() {
    let folder = tempfile::tempdir().unwrap();
    let (data, metadata) = (folder.path().join("db/t/data/migration/1/file"), folder.path().join("db/t/metadata"));
    files().write_new(text(&data), b"1").unwrap();
    let all = files();
    all.note_durable(text(&data));
    all.write_new_set(&[(text(&metadata.join("a")), b"a"), (text(&metadata.join("b")), b"b")]).unwrap();
    assert_eq!(all.fsyncs(), 4, "the new folder's name, both files, and their names");
}

#[test]
fn a_set_that_meets_another_file_leaves_it_alone_and_no_temporary_files() {
    let folder = tempfile::tempdir().unwrap();
    let [taken, free] = ["taken", "free"].map(|name| folder.path().join(name));
    fs::write(&taken, b"theirs").unwrap();
    let refused = files().write_new_set(&[(text(&taken), b"ours"), (text(&free), b"ours")]).unwrap_err();
    assert_eq!((refused.kind(), fs::read(&taken).unwrap()), (io::ErrorKind::AlreadyExists, b"theirs".to_vec()));
    assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 1);
}

#[test]
fn files_that_wait_are_each_forced_to_the_disk_and_their_folder_once() {
    // Only the larger files are synced on another thread.
    for content in [b"rows".to_vec(), b"rows".repeat(1024)] {
        let folder = tempfile::tempdir().unwrap();
        let all = files();
        all.make_folder(folder.path()).unwrap();
        let (before, mut unsynced) = (all.fsyncs(), Unsynced::new(&all));
        for number in 0..50 {
            let mut writer = all.create_new(text(&folder.path().join(number.to_string()))).unwrap();
            writer.write_all(&content).unwrap();
            writer.finish_into(&mut unsynced).unwrap();
        }
        let (read, synced) = unsynced.sync_during(|| fs::read(folder.path().join("49")).unwrap());
        synced.unwrap();
        assert_eq!(read, content);
        assert_eq!(all.fsyncs() - before, 51);
    }
}

#[test]
fn locations_are_absolute_paths_with_or_without_a_scheme() {
    for location in ["/w/t", "file:/w/t", "file:///w/t"] {
        assert_eq!(path_of(location).unwrap(), Path::new("/w/t"));
    }
    for other in ["w/t", "s3://bucket/t", "file://host/t", ""] {
        assert!(path_of(other).is_err(), "{other}");
    }
}
