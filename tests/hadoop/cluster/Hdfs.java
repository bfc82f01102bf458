import java.io.File;
import java.io.OutputStream;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.fs.permission.FsPermission;
import org.apache.hadoop.hdfs.DistributedFileSystem;
import org.apache.hadoop.hdfs.HdfsConfiguration;
import org.apache.hadoop.hdfs.MiniDFSCluster;
import org.apache.hadoop.hdfs.MiniDFSNNTopology;
import org.apache.hadoop.hdfs.protocol.ErasureCodingPolicy;
import org.apache.hadoop.hdfs.server.namenode.EditLogFileOutputStream;
import org.apache.hadoop.io.erasurecode.ECSchema;
import org.apache.hadoop.ipc.DefaultRpcScheduler;
import org.apache.hadoop.ipc.ProcessingDetails;
import org.apache.hadoop.ipc.Schedulable;
import org.apache.hadoop.security.UserGroupInformation;

/** Two name nodes and three data nodes. */
public class Hdfs implements Commands {
    private static final String ERASURE_CODING = "RS-2-1-1024k";

    private final MiniDFSCluster cluster;
    private final DistributedFileSystem files;
    private final ExecutorService writers = Executors.newFixedThreadPool(8);
    private final Deque<MiniDFSCluster.DataNodeProperties> stopped = new ArrayDeque<>();
    private int active = 0;

    /** Counts the RPCs of clients. A name node's own metrics include heartbeats, and end with it. */
    public static class Calls extends DefaultRpcScheduler {
        private static final Set<String> SERVICES = Set.of("hdfs", "hive");
        private static final Map<String, Long> COUNTS = new ConcurrentHashMap<>();

        public Calls(int levels, String namespace, Configuration settings) {
            super(levels, namespace, settings);
        }

        @Override
        public void addResponseTime(String method, Schedulable call, ProcessingDetails details) {
            UserGroupInformation user = call.getUserGroupInformation();
            if (user != null && user.getRealUser() == null && !SERVICES.contains(user.getShortUserName())) {
                COUNTS.merge(method, 1L, Long::sum);
            }
        }
    }

    public static void main(String[] arguments) {
        Commands.serve(Hdfs::new);
    }

    private Hdfs() throws Exception {
        EditLogFileOutputStream.setShouldSkipFsyncForTesting(true);
        Configuration settings = new HdfsConfiguration();
        MiniDFSNNTopology.NSConf service = new MiniDFSNNTopology.NSConf("cluster");
        for (String name : List.of("nn1", "nn2")) {
            int port = settings.getSocketAddr("dfs.namenode.rpc-address.cluster." + name, null, 0).getPort();
            service.addNN(new MiniDFSNNTopology.NNConf(name).setIpcPort(port));
        }
        cluster = new MiniDFSCluster.Builder(settings, new File("hdfs").getAbsoluteFile())
            .nnTopology(new MiniDFSNNTopology().addNameservice(service)).numDataNodes(3).storagesPerDatanode(1).build();
        cluster.transitionToActive(active);
        files = (DistributedFileSystem) FileSystem.newInstance(URI.create("hdfs://cluster"), new HdfsConfiguration());
        // Without Kerberos, a client goes by the name of whoever runs the tests.
        String writable = UserGroupInformation.isSecurityEnabled() ? "755" : "777";
        folder("/warehouse", "hive", "755");
        folder("/private", "hive", "700");
        folder("/lake", "skein", writable);
        folder("/ec", "skein", writable);
        // The built-in Reed-Solomon policies need five data nodes or more.
        files.addErasureCodingPolicies(new ErasureCodingPolicy[] {new ErasureCodingPolicy(new ECSchema("rs", 2, 1), 1 << 20)});
        files.enableErasureCodingPolicy(ERASURE_CODING);
        files.setErasureCodingPolicy(new Path("/ec"), ERASURE_CODING);
    }

    private void folder(String name, String owner, String mode) throws Exception {
        Path path = new Path(name);
        files.mkdirs(path);
        files.setOwner(path, owner, owner);
        files.setPermission(path, new FsPermission(mode));
    }

    @Override
    public Map<String, ?> answer(String[] words) throws Exception {
        switch (words[0]) {
            case "failover", "kill-namenode" -> {
                failover(words[0].equals("kill-namenode"));
                return Map.of("active", "nn" + (active + 1));
            }
            case "calls" -> {
                Map<String, Long> counts = new TreeMap<>(Calls.COUNTS);
                return Map.of("calls", counts.values().stream().mapToLong(Long::longValue).sum(), "methods", counts);
            }
            case "stop-datanode" -> stopped.add(cluster.stopDataNode(0));
            case "restore" -> restore();
            case "put" -> runAll(copies(new File(words[1]), words[2]));
            case "warehouse" -> {
                runAll(copies(new File(words[1]), "/warehouse"));
                // The metastore makes the folders of empty tables.
                for (var database : files.listStatus(new Path("/warehouse"))) {
                    files.setOwner(database.getPath(), "hive", "hive");
                }
            }
            case "get" -> files.copyToLocalFile(false, new Path(words[1]), new Path(words[2]), true);
            case "append" -> {
                try (OutputStream out = files.append(new Path(words[1]))) {
                    out.write(words[2].getBytes(StandardCharsets.UTF_8));
                }
            }
            case "partitions" -> partitions(words[1], Integer.parseInt(words[2]), new File(words[3]));
            default -> throw new IllegalArgumentException(words[0]);
        }
        return Map.of();
    }

    private void failover(boolean kill) throws Exception {
        if (cluster.getNameNode(1 - active) == null) {
            throw new IllegalStateException("the other name node is stopped; `restore` starts it");
        }
        if (kill) {
            cluster.shutdownNameNode(active);
        } else {
            cluster.transitionToStandby(active);
        }
        active = 1 - active;
        cluster.transitionToActive(active);
    }

    private void restore() throws Exception {
        if (cluster.getNameNode(1 - active) == null) {
            cluster.restartNameNode(1 - active, false);
        }
        while (!stopped.isEmpty()) {
            cluster.restartDataNode(stopped.pop(), true);
        }
        cluster.waitActive();
        // A name node that knows of no blocks yet could not take over.
        cluster.triggerBlockReports();
    }

    private void partitions(String table, int count, File file) throws Exception {
        List<Callable<Object>> copies = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            copies.add(copy(file, table + "/p=" + i + "/" + file.getName(), (short) 1));
        }
        runAll(copies);
    }

    private List<Callable<Object>> copies(File local, String remote) throws Exception {
        if (!local.isDirectory()) {
            return List.of(copy(local, remote, files.getDefaultReplication()));
        }
        files.mkdirs(new Path(remote));
        List<Callable<Object>> copies = new ArrayList<>();
        for (File child : local.listFiles()) {
            copies.addAll(copies(child, remote + "/" + child.getName()));
        }
        return copies;
    }

    private Callable<Object> copy(File local, String remote, short replicas) {
        return () -> {
            try (var in = Files.newInputStream(local.toPath()); var out = files.create(new Path(remote), replicas)) {
                return in.transferTo(out);
            }
        };
    }

    private void runAll(List<Callable<Object>> copies) throws Exception {
        for (Future<Object> copy : writers.invokeAll(copies)) {
            copy.get();
        }
    }
}
