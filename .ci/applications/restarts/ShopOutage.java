import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Cuts three processes of the starter's sample off from their database, while their other back end
 * works: {@code FOLDER JAR COMMAND_LINE_JAR SECONDS [SETTING...]}. All orders must be booked in
 * order, without an operator. One order violates a constraint, so it becomes a dead letter, which
 * is resent once the constraint is gone.
 */
public final class ShopOutage {
  private static final int CUSTOMERS = 100;
  private static final long BAD_CENTS = 5_000_000;
  private static final String LETTERS = "quorate-failed.orders";
  private static final String LETTER_LINE = "message became a dead letter";
  private static final Duration RETRIES = Duration.ofMinutes(20);

  private final HttpClient http =
      HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
  private final Path folder;
  private final String commandLine;
  private final SpringProcesses processes;
  private final ShopDatabase database;

  /** The balances after all accepted good orders. Order {@code n} costs {@code n} cents. */
  private final Map<String, Long> expected = new TreeMap<>();

  private int orders;

  private ShopOutage(Path folder, String jar, String commandLine, List<String> settings)
      throws Exception {
    this.folder = folder;
    this.commandLine = commandLine;
    database = new ShopDatabase(jar);
    List<String> arguments = new ArrayList<>(List.of("-jar", jar));
    arguments.add("--quorate.balancers.ranker.urls=" + startBackEnd());
    // A busy machine must not turn an answer into a time-out.
    arguments.add("--quorate.guards.ranker-replicas.timeout=30s");
    arguments.add("--spring.datasource.url=" + database.url());
    arguments.add("--spring.sql.init.mode=never");
    arguments.addAll(settings);
    processes = new SpringProcesses(folder, arguments);
  }

  public static void main(String[] args) throws Exception {
    ShopOutage check =
        new ShopOutage(Path.of(args[0]), args[1], args[2], List.of(args).subList(4, args.length));
    check.start();
    check.surviveOutage(Duration.ofSeconds(Long.parseLong(args[3])));
    check.resendBadOrder();
    System.exit(0);
  }

  private static String startBackEnd() throws IOException {
    HttpServer server = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
    server.createContext(
        "/rank",
        exchange -> {
          byte[] body = "ranked".getBytes(StandardCharsets.UTF_8);
          try (exchange) {
            exchange.sendResponseHeaders(200, body.length);
            exchange.getResponseBody().write(body);
          }
        });
    server.start();
    return "http://127.0.0.1:" + server.getAddress().getPort();
  }

  private void start() throws Exception {
    database.execute("alter table entries add constraint credit_limit check cents > -1000000");
    for (String node : SpringProcesses.NODES) {
      processes.start(node);
    }
    for (String node : SpringProcesses.NODES) {
      SpringProcesses.await(node + " to be ready", () -> isReady(node));
    }
    expect("accepted", "PUT", "/customers/eve/orders/1?cents=" + BAD_CENTS);
    shop(Duration.ofSeconds(10));
  }

  private void surviveOutage(Duration outage) throws Exception {
    database.failWithinAnOrder();
    while (!database.isDown()) {
      shop(Duration.ofSeconds(1));
    }
    shop(outage);
    database.recover();
    long endedNanos = System.nanoTime();
    SpringProcesses.await(
        "the orders of the outage",
        () -> {
          SpringProcesses.require(logged(LETTER_LINE).isEmpty(), "the outage made dead letters");
          return database.balances().equals(expected);
        });
    SpringProcesses.require(database.overtaken().isEmpty(), "orders were booked out of order");
    System.out.printf(
        "%d orders were booked in order, %d s after an outage of %d s%n",
        orders, Duration.ofNanos(System.nanoTime() - endedNanos).toSeconds(), outage.toSeconds());
  }

  private void resendBadOrder() throws Exception {
    long endNanos = System.nanoTime() + RETRIES.toNanos();
    while (logged(LETTER_LINE).isEmpty()) {
      SpringProcesses.require(System.nanoTime() - endNanos < 0, "the bad order is no dead letter");
      Thread.sleep(1_000);
    }
    System.out.println(logged("CREDIT_LIMIT").getFirst());
    System.out.println(logged(LETTER_LINE).getFirst());

    database.execute("alter table entries drop constraint credit_limit");
    quorate("peek", LETTERS);
    quorate("resend", LETTERS, "--group", "books", "--execute");
    book("eve", BAD_CENTS);
    SpringProcesses.await("the resent order", () -> database.balances().equals(expected));
    System.out.println("the resent order is booked");
  }

  /** Asks for a recommendation, and places an order, twice a second. */
  private void shop(Duration time) throws Exception {
    for (long endNanos = System.nanoTime() + time.toNanos(); System.nanoTime() - endNanos < 0; ) {
      String customer = "customer" + orders % CUSTOMERS;
      long number = ++orders;
      expect("ranked", "GET", "/customers/" + customer + "/recommendations");
      expect(
          "accepted",
          "PUT",
          "/customers/%s/orders/%d?cents=%d".formatted(customer, number, number));
      book(customer, number);
      Thread.sleep(500);
    }
  }

  private void book(String customer, long cents) {
    expected.merge("customer:" + customer, -cents, Long::sum);
    expected.merge("revenue", cents, Long::sum);
  }

  /** The warnings of all processes that contain {@code text}. */
  private List<String> logged(String text) throws IOException {
    List<String> found = new ArrayList<>();
    for (String node : SpringProcesses.NODES) {
      Files.readAllLines(folder.resolve(node + ".log"), StandardCharsets.ISO_8859_1).stream()
          .filter(line -> line.contains("WARN") && line.contains(text))
          .forEach(found::add);
    }
    return found;
  }

  private void quorate(String... arguments) throws Exception {
    System.out.println("$ quorate " + String.join(" ", arguments));
    List<String> command = new ArrayList<>();
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    command.addAll(List.of("-XX:TieredStopAtLevel=1", "-jar", commandLine));
    command.addAll(List.of(arguments));
    ProcessBuilder builder = new ProcessBuilder(command).inheritIO();
    builder.environment().put("QUORATE_ADDRESS", "127.0.0.1:" + processes.nodePort("a"));
    SpringProcesses.require(builder.start().waitFor() == 0, "quorate " + arguments[0] + " failed");
  }

  private boolean isReady(String node) throws InterruptedException {
    try {
      return send(node, "GET", "/actuator/health/readiness").statusCode() == 200;
    } catch (IOException notListeningYet) {
      return false;
    }
  }

  private void expect(String answer, String method, String path) throws Exception {
    String node = SpringProcesses.NODES.get(orders % SpringProcesses.NODES.size());
    String found = send(node, method, path).body();
    SpringProcesses.require(found.equals(answer), path + " returned '" + found + "'");
  }

  private HttpResponse<String> send(String node, String method, String path)
      throws IOException, InterruptedException {
    return http.send(
        HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + processes.httpPort(node) + path))
            .timeout(Duration.ofMinutes(1))
            .method(method, HttpRequest.BodyPublishers.noBody())
            .build(),
        HttpResponse.BodyHandlers.ofString());
  }
}
