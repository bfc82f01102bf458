import com.google.gson.Gson;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Paths;
import java.sql.Connection;
import java.sql.DriverManager;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.hive.conf.HiveConf;
import org.apache.hadoop.hive.metastore.IHMSHandler;
import org.apache.hadoop.hive.metastore.api.*;
import org.apache.hadoop.hive.metastore.conf.MetastoreConf;
import org.apache.hadoop.hive.ql.DriverFactory;
import org.apache.hadoop.hive.ql.IDriver;
import org.apache.hadoop.hive.ql.session.SessionState;
import org.apache.hadoop.hive.ql.txn.compactor.Cleaner;
import org.apache.hadoop.hive.ql.txn.compactor.Worker;
import org.apache.thrift.server.TThreadPoolServer;
import org.apache.thrift.transport.TServerSocket;

/**
 * Hive's engine and metastore in one process. It prints the metastore's port, then answers each line of its input with a line of JSON:
 * a list of rows, or a text that says why the order failed. It ends with its input.
 *
 * <pre>
 * STATEMENT             runs it
 * !set NAME VALUE       changes the engine's configuration
 * !compact, !clean      one round of the compactor's worker, or of its cleaner
 * !open ORDER           carries out the order, and leaves its transaction open
 * !commit, !abort       ends the transactions that were left open
 * !catalog NAME TABLE   makes a catalog whose table `copies.TABLE` has the definition and files of `default.TABLE`
 * !database SQL         runs it in the metastore's own database
 * </pre>
 */
class Engine {
    private static final String METASTORE = "org.apache.hadoop.hive.metastore.";
    private static final List<CommitTxnRequest> open = new CopyOnWriteArrayList<>();
    private static volatile boolean leavesOpen;
    private static IHMSHandler metastore;
    private static HiveConf conf;

    public static void main(String[] arguments) {
        PrintStream answers = System.out;
        System.setOut(System.err);
        try {
            runInDatabase(new String(Files.readAllBytes(Paths.get(arguments[0]))).replaceAll("--.*", ""));
            int port = serveMetastore();
            conf = new HiveConf();
            conf.set("hive.metastore.uris", "thrift://127.0.0.1:" + port);
            SessionState.start(conf);
            answers.println(port);
            BufferedReader orders = new BufferedReader(new InputStreamReader(System.in));
            for (String order; (order = orders.readLine()) != null; ) {
                answers.println(new Gson().toJson(answer(order)));
            }
        } catch (Throwable failure) {
            failure.printStackTrace();
        }
        // Hive leaves threads behind that would keep the process alive.
        Runtime.getRuntime().halt(0);
    }

    private static void runInDatabase(String script) throws Exception {
        try (Connection database = DriverManager.getConnection("jdbc:derby:memory:metastore;create=true")) {
            for (String statement : script.trim().split(";")) {
                database.createStatement().execute(statement);
            }
        }
    }

    /** Serves the metastore's own handler on loopback. Only commits are intercepted, and only to be made later. */
    private static int serveMetastore() throws Exception {
        String name = METASTORE + (isHive3() ? "HiveMetaStore$HMSHandler" : "HMSHandler");
        IHMSHandler handler = (IHMSHandler) Class.forName(name).getConstructor(String.class, Configuration.class)
            .newInstance("metastore", MetastoreConf.newMetastoreConf());
        metastore = (IHMSHandler) Class.forName(METASTORE + (isHive3() ? "RetryingHMSHandler" : "HMSHandlerProxyFactory"))
            .getMethod("getProxy", Configuration.class, IHMSHandler.class, boolean.class)
            .invoke(null, handler.getConf(), handler, false);
        InvocationHandler calls = (self, method, arguments) -> {
            if (leavesOpen && method.getName().equals("commit_txn")) {
                open.add((CommitTxnRequest) arguments[0]);
                return null;
            }
            try {
                return method.invoke(metastore, arguments);
            } catch (InvocationTargetException failure) {
                throw failure.getCause();
            }
        };
        ThriftHiveMetastore.Iface served = (ThriftHiveMetastore.Iface) Proxy.newProxyInstance(
            Engine.class.getClassLoader(), new Class<?>[] {ThriftHiveMetastore.Iface.class}, calls);
        TServerSocket socket = new TServerSocket(new InetSocketAddress(InetAddress.getByName("127.0.0.1"), 0));
        TThreadPoolServer.Args server = new TThreadPoolServer.Args(socket).processor(new ThriftHiveMetastore.Processor<>(served));
        new Thread(new TThreadPoolServer(server)::serve).start();
        return socket.getServerSocket().getLocalPort();
    }

    private static boolean isHive3() {
        return org.apache.hive.common.util.HiveVersionInfo.getVersion().startsWith("3.");
    }

    private static Object answer(String order) {
        leavesOpen = order.startsWith("!open ");
        try {
            return carryOut(leavesOpen ? order.substring("!open ".length()) : order);
        } catch (Throwable failure) {
            failure.printStackTrace();
            return failure.toString();
        }
    }

    private static List<String> carryOut(String order) throws Exception {
        String[] words = order.split(" ");
        switch (words[0]) {
            case "!set": conf.set(words[1], words[2]); break;
            case "!compact": runOnce(new Worker()); break;
            case "!clean": runOnce(new Cleaner()); break;
            case "!commit": while (!open.isEmpty()) metastore.commit_txn(open.remove(0)); break;
            case "!abort": while (!open.isEmpty()) metastore.abort_txn(new AbortTxnRequest(open.remove(0).getTxnid())); break;
            case "!catalog": copyIntoCatalog(words[1], words[2]); break;
            case "!database": runInDatabase(order.substring(words[0].length())); break;
            default: return run(order);
        }
        return new ArrayList<>();
    }

    private static List<String> run(String statement) throws Exception {
        try (IDriver driver = DriverFactory.newDriver(conf)) {
            Object response = driver.run(statement);
            // Hive 4 throws instead.
            if (isHive3() && !response.getClass().getMethod("getResponseCode").invoke(response).equals(0)) {
                throw new IllegalStateException(response.toString());
            }
            List<String> rows = new ArrayList<>();
            while (driver.getFetchTask() != null && driver.getResults(rows)) {}
            return rows;
        }
    }

    /** A thread of the compactor that is told to stop before it starts does one round. */
    private static void runOnce(Thread thread) throws Exception {
        ((org.apache.hadoop.conf.Configurable) thread).setConf(new HiveConf(conf));
        Method init = Arrays.stream(thread.getClass().getMethods()).filter(method -> method.getName().equals("init")).findFirst().get();
        init.invoke(thread, Arrays.stream(init.getParameterTypes()).map(flag -> new AtomicBoolean(true)).toArray());
        Thread withSession = new Thread(() -> {
            // Hive 3 compacts an insert-only table by a query, and does not start the session for it.
            SessionState.start(new HiveConf(conf));
            thread.run();
        });
        withSession.start();
        withSession.join();
        for (ShowCompactResponseElement compaction : metastore.show_compact(new ShowCompactRequest()).getCompacts()) {
            if (Arrays.asList("initiated", "failed", "refused").contains(compaction.getState())) {
                throw new IllegalStateException("not compacted: " + compaction);
            }
        }
    }

    private static void copyIntoCatalog(String name, String tableName) throws Exception {
        Catalog catalog = new Catalog();
        catalog.setName(name);
        catalog.setLocationUri(Paths.get("warehouse", name).toUri().toString());
        metastore.create_catalog(new CreateCatalogRequest(catalog));
        Database database = new Database();
        database.setName("copies");
        database.setCatalogName(name);
        metastore.create_database(database);
        Table table = metastore.get_table_req(new GetTableRequest("default", tableName)).getTable();
        table.setCatName(name);
        table.setDbName("copies");
        if (!isHive3()) {
            table.setFieldValue(Table._Fields.findByName("id"), null);
        }
        metastore.create_table(table);
        for (Partition partition : metastore.get_partitions("default", tableName, (short) -1)) {
            partition.setCatName(name);
            partition.setDbName("copies");
            metastore.add_partitions(Arrays.asList(partition));
        }
    }
}
