import java.net.ConnectException;
import java.net.Socket;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import org.apache.hadoop.hive.conf.HiveConf;
import org.apache.hadoop.hive.ql.session.SessionState;
import org.apache.hadoop.security.SecurityUtil;
import org.apache.spark.sql.SparkSession;
import org.apache.spark.sql.hive.thriftserver.HiveThriftServer2;

/** Spark's Thrift server, which speaks the protocol of HiveServer2. Both transports share one Spark. */
public class HiveServer implements Commands {
    private static final Duration PATIENCE = Duration.ofSeconds(30);

    private final SparkSession spark;
    private final Map<String, Integer> ports = new HashMap<>();

    public static void main(String[] arguments) {
        Commands.serve(HiveServer::new);
    }

    private HiveServer() throws Exception {
        SecurityUtil.login(new HiveConf(), "hive.server2.authentication.kerberos.keytab", "hive.server2.authentication.kerberos.principal");
        spark = SparkSession.builder().master("local[1]")
            .config("spark.ui.enabled", false)
            .config("spark.sql.shuffle.partitions", 1)
            // Without YARN there is no resource manager to name as the renewer of delegation tokens.
            .config("spark.hadoop.yarn.resourcemanager.principal", "hive")
            // Hive's readers and Hive's casts.
            .config("spark.sql.hive.convertMetastoreParquet", false)
            .config("spark.sql.hive.convertMetastoreOrc", false)
            .config("spark.sql.ansi.enabled", false)
            .enableHiveSupport().getOrCreate();
        // The server makes a local metastore for itself; Spark must have found the real one before.
        spark.catalog().databaseExists("default");
    }

    @Override
    public Map<String, ?> answer(String[] words) throws Exception {
        String mode = words[0];
        if (!ports.containsKey(mode)) {
            int port = Integer.parseInt(words[1]);
            spark.conf().set("hive.server2.transport.mode", mode);
            spark.conf().set(mode.equals("http") ? "hive.server2.thrift.http.port" : "hive.server2.thrift.port", words[1]);
            // Else the server takes its settings from the Hive session that this thread had before.
            SessionState.detachSession();
            HiveThriftServer2.startWithSparkSession(spark, false);
            await(port);
            ports.put(mode, port);
        }
        return Map.of("port", ports.get(mode));
    }

    private static void await(int port) throws Exception {
        Instant deadline = Instant.now().plus(PATIENCE);
        while (true) {
            try {
                new Socket("127.0.0.1", port).close();
                return;
            } catch (ConnectException refused) {
                if (Instant.now().isAfter(deadline)) {
                    throw refused;
                }
                Thread.sleep(100);
            }
        }
    }
}
