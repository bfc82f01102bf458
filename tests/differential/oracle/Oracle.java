import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.EOFException;
import java.io.FileDescriptor;
import java.io.FileInputStream;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Properties;
import java.util.Timer;
import java.util.TimerTask;
import java.util.logging.Level;
import java.util.logging.Logger;
import java.util.logging.StreamHandler;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.hive.conf.HiveConf;
import org.apache.hadoop.hive.metastore.api.Partition;
import org.apache.hadoop.hive.ql.exec.FetchOperator;
import org.apache.hadoop.hive.ql.exec.Utilities;
import org.apache.hadoop.hive.ql.metadata.Table;
import org.apache.hadoop.hive.ql.plan.FetchWork;
import org.apache.hadoop.hive.ql.plan.PartitionDesc;
import org.apache.hadoop.hive.ql.plan.TableDesc;
import org.apache.hadoop.hive.serde2.objectinspector.InspectableObject;
import org.apache.hadoop.hive.serde2.objectinspector.ObjectInspector;
import org.apache.hadoop.mapred.InputFormat;
import org.apache.hadoop.mapred.JobConf;
import org.apache.hive.common.util.HiveVersionInfo;

/**
 * Says what Hive shows of a table: the rows that `SELECT * FROM table` fetches, read by Hive's own classes.
 *
 * In: orders on standard input, as {@link Orders} reads them. Out: frames on standard output: a kind, a length, bytes.
 * Holds: no metastore. A table is what the order says, in the form in which a metastore would answer.
 */
public class Oracle {
    /** An answer's frames: the row's type, a row, an error in place of a row, the end. */
    static final int TYPE = 'T', ROW = 'R', ERROR = 'E', END = '.';
    /** A reader that fails this often without a row between is broken for good. */
    static final int MOST_ERRORS = 2_000;
    /** An order that takes longer ends the process, so that a test fails and does not hang. */
    static final long ORDER_MILLIS = 180_000;

    /** Held here, because loggers that nobody holds are forgotten with their levels. */
    private static final Logger PARQUET = Logger.getLogger("org.apache.parquet");

    static final HiveConf CONF = new HiveConf();

    public static void main(String[] arguments) throws Exception {
        DataInputStream in = new DataInputStream(new BufferedInputStream(new FileInputStream(FileDescriptor.in), 1 << 16));
        DataOutputStream out =
            new DataOutputStream(new BufferedOutputStream(new FileOutputStream(FileDescriptor.out), 1 << 16));
        // Hive's classes print; what they print must not come between the frames.
        System.setOut(new PrintStream(new FileOutputStream(FileDescriptor.err), true));
        // Hive's libraries write of every file.
        Logger.getLogger("").setLevel(Level.OFF);
        PARQUET.setLevel(Level.OFF);
        PARQUET.addHandler(new StreamHandler());
        PARQUET.setUseParentHandlers(false);
        CONF.setBoolean("mapreduce.input.fileinputformat.input.dir.recursive", true);
        CONF.set("fs.file.impl", Disk.class.getName());
        Timer timer = new Timer(true);
        while (true) {
            String order;
            try {
                order = Orders.text(in);
            } catch (EOFException end) {
                return;
            }
            TimerTask deadline = deadline(order);
            timer.schedule(deadline, ORDER_MILLIS);
            try {
                switch (order) {
                    case "read" -> read(new Orders(in), out);
                    case "write" -> Writer.write(new Orders(in), in, false);
                    case "lines" -> Writer.write(new Orders(in), in, true);
                    case "serve" -> frame(out, TYPE, String.valueOf(Metastore.serve(new Orders(in))).getBytes("UTF-8"));
                    case "evaluate" -> Functions.evaluate(in, out);
                    case "avro" -> Writer.avro(in);
                    default -> throw new IOException("no such order: " + order);
                }
            } catch (Throwable error) {
                frame(out, ERROR, said(error));
            }
            deadline.cancel();
            frame(out, END, new byte[0]);
            out.flush();
        }
    }

    /** Prints where the calling thread stands, and ends the process. */
    private static TimerTask deadline(String order) {
        Thread working = Thread.currentThread();
        return new TimerTask() {
            @Override
            public void run() {
                Error late = new Error("Hive did not finish the order '" + order + "' within " + ORDER_MILLIS + " ms");
                late.setStackTrace(working.getStackTrace());
                late.printStackTrace();
                Runtime.getRuntime().halt(1);
            }
        };
    }

    private static void read(Orders table, DataOutputStream out) throws Exception {
        JobConf job = new JobConf(CONF);
        FetchOperator fetch = new FetchOperator(work(table), job);
        ObjectInspector inspector = fetch.getOutputObjectInspector();
        frame(out, TYPE, inspector.getTypeName().getBytes("UTF-8"));
        Values row = new Values();
        int errors = 0;
        while (errors < MOST_ERRORS) {
            try {
                InspectableObject next = fetch.getNextRow();
                if (next == null) {
                    break;
                }
                row.clear();
                // The inspector that comes with a row of a partition is not that of its columns.
                row.fields(next.o, inspector);
                out.writeByte(ROW);
                out.writeInt(row.length);
                out.write(row.bytes, 0, row.length);
                errors = 0;
            } catch (Exception | StackOverflowError | LinkageError error) {
                frame(out, ERROR, said(error));
                errors++;
                // Text is read on after the line that failed; a file with blocks is not.
                if (!table.isText()) {
                    break;
                }
            }
        }
        fetch.clearFetchContext();
    }

    /** What Hive's planner makes of a `SELECT *` that needs no job. */
    private static FetchWork work(Orders order) throws Exception {
        Table table = new Table(order.table);
        TableDesc described = Utilities.getTableDesc(table);
        if (!table.isPartitioned()) {
            return new FetchWork(table.getPath(), described);
        }
        List<Path> places = new ArrayList<>();
        List<PartitionDesc> partitions = new ArrayList<>();
        for (Partition each : order.partitions) {
            places.add(new Path(each.getSd().getLocation()));
      partitions.add(partition(order, described, each));
        }
        return new FetchWork(places, partitions, Utilities.getTableDesc(table));
    }

    /** Hive's own way to this description needs half of its server's libraries from version 3 on, so it is put together here. */
  private static PartitionDesc partition(Orders order, TableDesc table, Partition partition) throws Exception {
    LinkedHashMap<String, String> values = new LinkedHashMap<>();
    for (int index = 0; index < partition.getValuesSize(); index++) {
      values.put(order.table.getPartitionKeys().get(index).getName(), partition.getValues().get(index));
    }
    PartitionDesc described = new PartitionDesc(table, values);
    String moved = HiveVersionInfo.getVersion().startsWith("2.") ? "" : "utils.";
    Method properties = Class.forName("org.apache.hadoop.hive.metastore." + moved + "MetaStoreUtils")
        .getMethod("getPartitionMetadata", Partition.class, order.table.getClass());
    described.setProperties((Properties) properties.invoke(null, partition, order.table));
    described.setInputFileFormatClass(Class.forName(partition.getSd().getInputFormat()).asSubclass(InputFormat.class));
    return described;
  }

  static void frame(DataOutputStream out, int kind, byte[] bytes) throws IOException {
        out.writeByte(kind);
        out.writeInt(bytes.length);
        out.write(bytes);
    }

    /** The innermost cause: the outer ones say that reading failed. */
    static byte[] said(Throwable error) throws IOException {
        Throwable cause = error;
        while (cause.getCause() != null && cause.getCause() != cause) {
            cause = cause.getCause();
        }
        if (System.getenv("SKEIN_ORACLE_TRACE") != null) {
            error.printStackTrace();
        }
        String text = cause.toString();
        return text.substring(0, Math.min(text.length(), 400)).getBytes("UTF-8");
    }
}
