import com.google.gson.Gson;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import javax.security.sasl.Sasl;
import org.apache.hadoop.hive.common.auth.HiveAuthUtils;
import org.apache.hadoop.hive.conf.HiveConf;
import org.apache.hadoop.hive.metastore.HiveMetaStore;
import org.apache.hadoop.hive.metastore.TSetIpAddressProcessor;
import org.apache.hadoop.hive.metastore.Warehouse;
import org.apache.hadoop.hive.metastore.api.Database;
import org.apache.hadoop.hive.metastore.api.FieldSchema;
import org.apache.hadoop.hive.metastore.api.Partition;
import org.apache.hadoop.hive.metastore.api.SerDeInfo;
import org.apache.hadoop.hive.metastore.api.StorageDescriptor;
import org.apache.hadoop.hive.metastore.api.Table;
import org.apache.hadoop.hive.metastore.api.ThriftHiveMetastore;
import org.apache.hadoop.hive.shims.ShimLoader;
import org.apache.hadoop.hive.thrift.HadoopThriftAuthBridge;
import org.apache.thrift.server.TThreadPoolServer;
import org.apache.thrift.transport.TServerSocket;

/** Hive's own handler behind Hive's own SASL transport. HiveMetaStore.main would allow one endpoint only, on all interfaces. */
public class Metastore implements Commands {
    private static final String ROOT = "hdfs://cluster/";

    /** The contents of metastore.json. */
    record Described(String database, Map<String, Entry> tables) {}

    record Entry(String type, String sql, Map<String, String> columns, Map<String, String> partition_columns, String serde,
                 String input_format, String storage, String location, Integer buckets, List<String> partitions) {}

    private final ThriftHiveMetastore.Iface handler;
    /** Null without Kerberos. */
    private HadoopThriftAuthBridge.Server sasl;

    public static void main(String[] arguments) {
        Commands.serve(Metastore::new);
    }

    private Metastore() throws Exception {
        HiveConf settings = new HiveConf();
        if (settings.getBoolean("hive.metastore.sasl.enabled", false)) {
            sasl = ShimLoader.getHadoopThriftAuthBridge().createServer(
                settings.get("hive.metastore.kerberos.keytab.file"), settings.get("hive.metastore.kerberos.principal"));
        }
        handler = HiveMetaStore.newRetryingHMSHandler("metastore", settings, false);
    }

    @Override
    public Map<String, ?> answer(String[] words) throws Exception {
        if (words[0].equals("load")) {
            load(new Gson().fromJson(Files.readString(Path.of(words[1])), Described.class));
            return Map.of();
        }
        int port = listen(Integer.parseInt(words[1]), words[2], words.length > 3 ? words[3] : null);
        return Map.of("uri", "thrift://localhost:" + port, "port", port);
    }

    private int listen(int port, String qop, String keystore) throws Exception {
        TServerSocket socket = keystore == null
            ? HiveAuthUtils.getServerSocket("127.0.0.1", port)
            : HiveAuthUtils.getServerSSLSocket("127.0.0.1", port, keystore, "changeit", List.of());
        TThreadPoolServer.Args server = new TThreadPoolServer.Args(socket);
        if (sasl == null) {
            server.processor(new TSetIpAddressProcessor<>(handler));
        } else {
            server.transportFactory(sasl.createTransportFactory(Map.of(Sasl.QOP, qop, Sasl.SERVER_AUTH, "true")));
            server.processor(sasl.wrapProcessor(new ThriftHiveMetastore.Processor<>(handler)));
        }
        new Thread(new TThreadPoolServer(server)::serve).start();
        return socket.getServerSocket().getLocalPort();
    }

    private void load(Described described) throws Exception {
        String database = described.database;
        handler.create_database(new Database(database, null, ROOT + "warehouse/" + database + ".db", new HashMap<>()));
        for (var named : described.tables.entrySet()) {
            Entry entry = named.getValue();
            boolean view = entry.type.equals("VIEW");
            Table table = new Table(named.getKey(), database, "hive", 0, 0, 0, storage(entry), fields(entry.partition_columns),
                new HashMap<>(), entry.sql, entry.sql, view ? "VIRTUAL_VIEW" : entry.type + "_TABLE");
            if (entry.type.equals("EXTERNAL")) {
                table.putToParameters("EXTERNAL", "TRUE");
            }
            if (view) {
                // Where Spark looks for the tables that the view names.
                table.putToParameters("view.default.database", database);
            }
            handler.create_table(table);
            List<Partition> partitions = new ArrayList<>();
            for (String name : entry.partitions == null ? List.<String>of() : entry.partitions) {
                StorageDescriptor storage = storage(entry);
                storage.setLocation(storage.getLocation() + "/" + name);
                List<String> values = Warehouse.getPartValuesFromPartName(name);
                partitions.add(new Partition(values, database, named.getKey(), 0, 0, storage, new HashMap<>()));
            }
            handler.add_partitions(partitions);
        }
    }

    private static StorageDescriptor storage(Entry entry) {
        StorageDescriptor storage = new StorageDescriptor();
        storage.setCols(fields(entry.columns));
        storage.setSerdeInfo(new SerDeInfo(null, entry.serde, new HashMap<>()));
        storage.setNumBuckets(-1);
        if (entry.location == null) {
            return storage;
        }
        storage.setLocation(ROOT + entry.location);
        storage.setInputFormat(entry.input_format);
        storage.setOutputFormat(entry.input_format.replace("InputFormat", "OutputFormat"));
        // As Spark prints them: [serialization.format=,, field.delim=,]
        for (String property : entry.storage.substring(1, entry.storage.length() - 1).split(", (?=[\\w.]+=)")) {
            String[] pair = property.split("=", 2);
            storage.getSerdeInfo().putToParameters(pair[0], pair[1]);
        }
        if (entry.buckets != null) {
            storage.setNumBuckets(entry.buckets);
            // The file does not name the column; the generators cluster by the first.
            storage.addToBucketCols(storage.getCols().get(0).getName());
        }
        return storage;
    }

    private static List<FieldSchema> fields(Map<String, String> columns) {
        List<FieldSchema> fields = new ArrayList<>();
        if (columns != null) {
            columns.forEach((name, type) -> fields.add(new FieldSchema(name, type, null)));
        }
        return fields;
    }
}
