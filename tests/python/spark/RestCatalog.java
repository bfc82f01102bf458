import java.net.InetSocketAddress;
import java.util.Map;
import org.apache.hadoop.conf.Configuration;
import org.apache.iceberg.CatalogUtil;
import org.apache.iceberg.rest.RESTCatalogAdapter;
import org.apache.iceberg.rest.RESTCatalogServlet;
import org.eclipse.jetty.ee10.servlet.ServletContextHandler;
import org.eclipse.jetty.server.Server;

/** Iceberg's own REST catalog over a folder, on the loopback interface, for as long as standard input is open. */
public class RestCatalog {
  public static void main(String[] arguments) throws Exception {
    String folder = arguments[0];
    // SQLite fails when two connections write at once.
    var properties = Map.of("type", "jdbc", "uri", "jdbc:sqlite:" + folder + "/rest.db", "warehouse", folder, "clients", "1");
    var catalog = CatalogUtil.buildIcebergCatalog("rest", properties, new Configuration());
    var handler = new ServletContextHandler();
    handler.addServlet(new RESTCatalogServlet(new RESTCatalogAdapter(catalog)), "/*");
    var server = new Server(new InetSocketAddress("127.0.0.1", 0));
    server.setHandler(handler);
    server.start();
    System.out.println("{\"uri\": \"http://127.0.0.1:" + server.getURI().getPort() + "\"}");
    System.in.readAllBytes();
    System.exit(0);
  }
}
