import java.io.DataInputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.apache.hadoop.hive.metastore.api.FieldSchema;
import org.apache.hadoop.hive.metastore.api.Partition;
import org.apache.hadoop.hive.metastore.api.SerDeInfo;
import org.apache.hadoop.hive.metastore.api.StorageDescriptor;
import org.apache.hadoop.hive.metastore.api.Table;

/** A table as a metastore describes it, read from an order. Texts and lists begin with their length, 4 bytes. */
class Orders {
    final Table table = new Table();
    final List<Partition> partitions = new ArrayList<>();

    Orders(DataInputStream in) throws IOException {
        table.setDbName("default");
        table.setTableName(text(in));
        table.setTableType("EXTERNAL_TABLE");
        table.setOwner("skein");
        table.setPartitionKeys(columns(in));
        table.setParameters(pairs(in));
        table.setSd(storage(in));
        for (int left = in.readInt(); left > 0; left--) {
            List<String> values = new ArrayList<>();
            for (int more = in.readInt(); more > 0; more--) {
                values.add(text(in));
            }
            Partition partition = new Partition(values, "default", table.getTableName(), 0, 0, null, pairs(in));
            partition.setSd(storage(in));
            partitions.add(partition);
        }
    }

    boolean isText() {
        return table.getSd().getSerdeInfo().getSerializationLib().matches(".*\\.(LazySimpleSerDe|ColumnarSerDe|OpenCSVSerde|JsonSerDe)");
    }

    private static StorageDescriptor storage(DataInputStream in) throws IOException {
        StorageDescriptor storage = new StorageDescriptor();
        storage.setLocation(text(in));
        storage.setCols(columns(in));
        storage.setInputFormat(text(in));
        storage.setOutputFormat(text(in));
        storage.setSerdeInfo(new SerDeInfo(null, text(in), pairs(in)));
        storage.setBucketCols(new ArrayList<>());
        storage.setSortCols(new ArrayList<>());
        storage.setParameters(new LinkedHashMap<>());
        storage.setNumBuckets(-1);
        return storage;
    }

    private static List<FieldSchema> columns(DataInputStream in) throws IOException {
        List<FieldSchema> columns = new ArrayList<>();
        for (int left = in.readInt(); left > 0; left--) {
            columns.add(new FieldSchema(text(in), text(in), null));
        }
        return columns;
    }

    private static Map<String, String> pairs(DataInputStream in) throws IOException {
        Map<String, String> pairs = new LinkedHashMap<>();
        for (int left = in.readInt(); left > 0; left--) {
            pairs.put(text(in), text(in));
        }
        return pairs;
    }

    static String text(DataInputStream in) throws IOException {
        byte[] bytes = new byte[in.readInt()];
        in.readFully(bytes);
        return new String(bytes, "UTF-8");
    }
}
