import java.io.IOException;
import org.apache.hadoop.fs.FileStatus;
import org.apache.hadoop.fs.LocalFileSystem;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.fs.RawLocalFileSystem;
import org.apache.hadoop.fs.permission.FsPermission;

/** The local disk without permissions: lacking its native library, Hadoop starts `chmod` or `ls` for every file. */
public class Disk extends LocalFileSystem {
    public Disk() {
        super(new RawLocalFileSystem() {
            @Override
            public void setPermission(Path path, FsPermission permission) {}

            @Override
            public FileStatus getFileStatus(Path path) throws IOException {
                FileStatus found = super.getFileStatus(path);
                return new FileStatus(found.getLen(), found.isDirectory(), found.getReplication(), found.getBlockSize(),
                    found.getModificationTime(), found.getPath());
            }
        });
    }
}
