import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.jar.JarFile;

/** The sample's H2 server on loopback, behind a relay that can cut all its connections. */
final class ShopDatabase {
  /** The account of an order's last statement, as H2 sends it. */
  private static final String CREDIT =
      new String("revenue".getBytes(StandardCharsets.UTF_16BE), StandardCharsets.ISO_8859_1);

  private final Connection own = DriverManager.getConnection("jdbc:h2:mem:books", "sa", "");
  private final ServerSocket relay = new ServerSocket(0, 50, InetAddress.getByName("127.0.0.1"));
  private final Set<Socket> sockets = ConcurrentHashMap.newKeySet();
  private final int serverPort;
  private volatile boolean failsAtNextCredit;
  private volatile boolean down;

  /** Creates the tables of the sample in {@code jar}. H2 must be on the class path. */
  ShopDatabase(String jar) throws IOException, SQLException, ReflectiveOperationException {
    try (JarFile sample = new JarFile(jar);
        InputStream schema = sample.getInputStream(sample.getEntry("BOOT-INF/classes/schema.sql"));
        Statement statement = own.createStatement()) {
      statement.execute(new String(schema.readAllBytes(), StandardCharsets.UTF_8));
    }
    Class<?> type = Class.forName("org.h2.tools.Server");
    Object arguments = new String[] {"-tcpPort", "0"};
    Object server = type.getMethod("createTcpServer", String[].class).invoke(null, arguments);
    type.getMethod("start").invoke(server);
    serverPort = (int) type.getMethod("getPort").invoke(server);
    new Thread(this::accept).start();
  }

  String url() {
    return "jdbc:h2:tcp://127.0.0.1:" + relay.getLocalPort() + "/mem:books";
  }

  /** Begins an outage between the debit and the credit of the next order. */
  void failWithinAnOrder() {
    failsAtNextCredit = true;
  }

  boolean isDown() {
    return down;
  }

  void recover() {
    failsAtNextCredit = false;
    down = false;
  }

  void execute(String sql) throws SQLException {
    try (Statement statement = own.createStatement()) {
      statement.execute(sql);
    }
  }

  /** The number of orders that were booked after a later one, for each customer who has any. */
  Map<String, Long> overtaken() throws SQLException {
    return query(
        "select account, count(*) from (select account, cents, lag(cents) over (partition by"
            + " account order by _rowid_) former from entries where account <> 'revenue') where"
            + " cents > former group by account");
  }

  /** The committed balance of each account. */
  Map<String, Long> balances() throws SQLException {
    return query("select account, sum(cents) from entries group by account");
  }

  /** The highest booked order ID of each customer. */
  Map<String, Long> lastOrders() throws SQLException {
    return query("select customer, max(cast(id as bigint)) from orders group by customer");
  }

  private Map<String, Long> query(String sql) throws SQLException {
    Map<String, Long> found = new TreeMap<>();
    try (Statement statement = own.createStatement();
        ResultSet rows = statement.executeQuery(sql)) {
      while (rows.next()) {
        found.put(rows.getString(1), rows.getLong(2));
      }
    }
    return found;
  }

  private void accept() {
    try {
      while (true) {
        Socket client = relay.accept();
        if (down) {
          client.close();
        } else {
          Socket server = new Socket(relay.getInetAddress(), serverPort);
          new Thread(() -> copy(client, server)).start();
          new Thread(() -> copy(server, client)).start();
        }
      }
    } catch (IOException e) {
      SpringProcesses.require(false, "the relay of the database failed: " + e);
    }
  }

  private void copy(Socket from, Socket to) {
    sockets.add(from);
    byte[] bytes = new byte[65_536];
    try (from;
        to) {
      to.setTcpNoDelay(true);
      for (int count; (count = from.getInputStream().read(bytes)) > 0 && !down; ) {
        if (failsAtNextCredit
            && new String(bytes, 0, count, StandardCharsets.ISO_8859_1).contains(CREDIT)) {
          down = true;
          for (Socket socket : sockets) {
            socket.close();
          }
        }
        to.getOutputStream().write(bytes, 0, count);
      }
    } catch (IOException cut) {
      // An outage or the end of a process has closed the connection.
    } finally {
      sockets.remove(from);
    }
  }
}
