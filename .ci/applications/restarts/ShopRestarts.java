import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;

/**
 * Restarts three processes of the starter's sample under load, cuts off their database, audits the
 * books, and then lets their back end fail: {@code FOLDER JAR AT_ONCE [SETTING...]}. AT_ONCE is the
 * number of processes that stop together. The customers repeat no failed request, and every request
 * must succeed.
 */
public final class ShopRestarts {
  private static final int CUSTOMERS = 4;
  private static final int CALLS_OF_A_FAILING_BACK_END = 200;
  private static final Duration OUTAGE = Duration.ofSeconds(15);
  private static final String FALLBACK = "tea,coffee";

  private final HttpClient http =
      HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
  private final SpringProcesses processes;
  private final ShopDatabase database;

  /** The nodes that get requests. As in a load balancer, a node leaves before it stops. */
  private final List<String> inService = new CopyOnWriteArrayList<>();

  /** Each request holds the read lock from the choice of its node to its response. */
  private final ReadWriteLock routing = new ReentrantReadWriteLock();

  private final Map<String, String> written = new ConcurrentHashMap<>();

  /** The last accepted order of each customer. Order {@code n} costs {@code n} cents. */
  private final Map<String, Long> lastOrders = new ConcurrentHashMap<>();

  private final AtomicInteger requests = new AtomicInteger();
  private final AtomicInteger backEndCalls = new AtomicInteger();
  private volatile boolean backEndFails;
  private volatile boolean loaded = true;

  private ShopRestarts(Path folder, String jar, List<String> settings) throws Exception {
    database = new ShopDatabase(jar);
    List<String> arguments = new ArrayList<>(List.of("-jar", jar));
    arguments.add("--quorate.balancers.ranker.urls=" + startBackEnd() + "," + startBackEnd());
    // A busy machine must not turn an answer into a time-out.
    arguments.add("--quorate.guards.ranker-replicas.timeout=30s");
    arguments.add("--spring.datasource.url=" + database.url());
    arguments.add("--spring.sql.init.mode=never");
    arguments.addAll(settings);
    processes = new SpringProcesses(folder, arguments);
  }

  public static void main(String[] args) throws Exception {
    ShopRestarts check =
        new ShopRestarts(Path.of(args[0]), args[1], List.of(args).subList(3, args.length));
    check.start(SpringProcesses.NODES);
    check.restartUnderLoad(Integer.parseInt(args[2]));
    check.audit();
    check.failBackEnd();
    System.exit(0);
  }

  private String startBackEnd() throws IOException {
    HttpServer server = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
    server.createContext("/rank", this::rank);
    server.start();
    return "http://127.0.0.1:" + server.getAddress().getPort();
  }

  private void rank(HttpExchange exchange) throws IOException {
    backEndCalls.incrementAndGet();
    byte[] body = "ranked".getBytes(StandardCharsets.UTF_8);
    try (exchange) {
      exchange.sendResponseHeaders(backEndFails ? 500 : 200, body.length);
      exchange.getResponseBody().write(body);
    }
  }

  private void start(List<String> nodes) throws Exception {
    for (String node : nodes) {
      processes.start(node);
    }
    for (String node : nodes) {
      SpringProcesses.await(node + " to be ready", () -> isOk(node, "/actuator/health/readiness"));
      inService.add(node);
    }
  }

  private void restartUnderLoad(int atOnce) throws Exception {
    List<Thread> customers = new ArrayList<>();
    for (int customer = 0; customer < CUSTOMERS; customer++) {
      String name = "customer" + customer;
      customers.add(new Thread(() -> shop(name)));
    }
    customers.forEach(Thread::start);
    for (int first = 0; atOnce > 0 && first + atOnce <= SpringProcesses.NODES.size(); first++) {
      List<String> nodes = SpringProcesses.NODES.subList(first, first + atOnce);
      awaitMoreRequests();
      SpringProcesses.await("can-stop", () -> isOk(nodes.get(0), "/actuator/quorate/can-stop"));
      routing.writeLock().lock();
      inService.removeAll(nodes);
      routing.writeLock().unlock();
      for (String node : nodes) {
        processes.terminate(node);
      }
      awaitMoreRequests();
      start(nodes);
    }
    awaitMoreRequests();
    database.failWithinAnOrder();
    SpringProcesses.await("the outage", database::isDown);
    Thread.sleep(OUTAGE.toMillis());
    database.recover();
    awaitMoreRequests();
    loaded = false;
    for (Thread customer : customers) {
      customer.join();
    }
    int underLoad = requests.get();
    written.forEach((path, value) -> expect(value, "GET", path, ""));
    System.out.printf(
        "%d requests succeeded during a rolling restart and a database outage, and all %d values"
            + " are kept; ",
        underLoad, written.size());
  }

  /** A customer's orders are handled in order, so none is pending once the last one is booked. */
  private void audit() throws Exception {
    SpringProcesses.await("the last orders", () -> database.lastOrders().equals(lastOrders));
    Map<String, Long> expected = new TreeMap<>();
    lastOrders.forEach((customer, last) -> {
      long cents = last * (last + 1) / 2;
      expected.put("customer:" + customer, -cents);
      expected.merge("revenue", cents, Long::sum);
    });
    Map<String, Long> found = database.balances();
    SpringProcesses.require(
        found.equals(expected), "the books do not balance: " + found + " instead of " + expected);
    System.out.printf(
        "the books of %d orders balance; ", lastOrders.values().stream().mapToLong(n -> n).sum());
  }

  private void awaitMoreRequests() throws Exception {
    int wanted = requests.get() + 300;
    SpringProcesses.await("more requests", () -> requests.get() >= wanted);
  }

  private void shop(String customer) {
    for (int visit = 1; loaded; visit++) {
      String item = customer + "-" + visit;
      String price = Integer.toString(visit);
      String own = "/customers/" + customer;
      write("/prices/" + item, price);
      write("/customers/" + item + "/cart", item);
      request("PUT", own + "/cart", item + "," + item);
      expect(Integer.toString(2 * visit), "POST", own + "/checkout", "");
      expect("", "GET", own + "/cart", "");
      expect("ranked", "GET", own + "/recommendations", "");
      // Every tenth order is placed twice, as after a lost answer.
      for (int left = visit % 10 == 0 ? 2 : 1; left > 0; left--) {
        order(customer, visit);
      }
    }
  }

  private void order(String customer, long number) {
    String path = "/customers/" + customer + "/orders/" + number + "?cents=" + number;
    expect("accepted", "PUT", path, "");
    lastOrders.put(customer, number);
  }

  private void write(String path, String value) {
    request("PUT", path, value);
    written.put(path, value);
  }

  private void failBackEnd() throws Exception {
    inService.retainAll(List.of("a"));
    String path = "/customers/ada/recommendations";
    backEndFails = true;
    backEndCalls.set(0);
    boolean wasListed = false;
    for (int call = 0; call < CALLS_OF_A_FAILING_BACK_END; call++) {
      expect(FALLBACK, "GET", path, "");
      wasListed =
          wasListed
              || send("a", "GET", "/actuator/health", "")
                  .body()
                  .contains("\"openBreakers\":[\"ranker\"]");
    }
    int reached = backEndCalls.get();
    SpringProcesses.require(wasListed, "the health lists no open breaker");
    SpringProcesses.require(
        reached < CALLS_OF_A_FAILING_BACK_END / 2, reached + " calls reached the back end");
    SpringProcesses.require(
        request("GET", "/actuator/prometheus", "")
            .lines()
            .anyMatch(
                line -> line.matches("resilience_breaker_openings_total.*\"ranker\"} [1-9].*")),
        "the metrics show no opening");
    backEndFails = false;
    SpringProcesses.await("the breaker to close", () -> request("GET", path, "").equals("ranked"));
    System.out.printf(
        "the breaker opened, and %d requests caused %d calls of the failing back end%n",
        CALLS_OF_A_FAILING_BACK_END, reached);
  }

  private void expect(String expected, String method, String path, String body) {
    String found = request(method, path, body);
    SpringProcesses.require(
        found.equals(expected), path + " returned '" + found + "' instead of '" + expected + "'");
  }

  private String request(String method, String path, String body) {
    routing.readLock().lock();
    try {
      List<String> nodes = List.copyOf(inService);
      String node = nodes.get(ThreadLocalRandom.current().nextInt(nodes.size()));
      HttpResponse<String> response = send(node, method, path, body);
      SpringProcesses.require(
          response.statusCode() == 200,
          "a request failed: %s %s on %s: %s".formatted(method, path, node, response.body()));
      requests.incrementAndGet();
      return response.body();
    } catch (IOException | InterruptedException e) {
      SpringProcesses.require(false, "a request failed: " + method + " " + path + ": " + e);
      throw new AssertionError(e);
    } finally {
      routing.readLock().unlock();
    }
  }

  private boolean isOk(String node, String path) throws InterruptedException {
    try {
      return send(node, "GET", path, "").statusCode() == 200;
    } catch (IOException notListeningYet) {
      return false;
    }
  }

  private HttpResponse<String> send(String node, String method, String path, String body)
      throws IOException, InterruptedException {
    return http.send(
        HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + processes.httpPort(node) + path))
            .timeout(Duration.ofMinutes(1))
            .header("Content-Type", "text/plain")
            .method(method, HttpRequest.BodyPublishers.ofString(body))
            .build(),
        HttpResponse.BodyHandlers.ofString());
  }
}
