package io.quorate.examples.systems;

import static io.quorate.core.Blocking.await;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.quorate.core.pubsub.Delivery;
import io.quorate.core.pubsub.StartPosition;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.Subscription;
import io.quorate.examples.systems.RecommendedPages.Source;
import io.quorate.resilience.Guard;
import io.quorate.resilience.Retry;
import io.quorate.resilience.StaleCache;
import io.quorate.resilience.balance.LoadBalancer;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;

/**
 * The service in one region, over HTTP: {@code /recommend?USER} and {@code /visit?USER,PAGE}. It
 * recommends pages even if all other systems are down, and acknowledges a visit only once it is
 * stored.
 */
final class RegionService implements BackingSystems.Part, AutoCloseable {
  private static final int REPLICAS = 2;
  private static final int THREADS = 8;
  private static final Duration TIMEOUT = Duration.ofSeconds(2);
  private static final Duration LONGEST_WAIT = Duration.ofMillis(50);
  private static final StaleCache.Options KEPT =
      StaleCache.Options.of(Duration.ofMinutes(1), Duration.ofDays(1));

  static {
    // The JDK's server sends an answer in two packets, and delays the second by up to 40 ms.
    System.setProperty("sun.net.httpserver.nodelay", "true");
  }

  private final String name;
  private final BackingSystems systems;
  private final RecommendationModel first;
  private final Guard profiles;
  private final Guard scores;
  private final List<RegionModelReplica> replicas = new ArrayList<>();

  // Created by each start.
  private HttpServer server;
  private ExecutorService threads;
  private LoadBalancer<RegionModelReplica> balancer;
  private Subscription models;
  private volatile StaleCache<String, RecommendedPages> cache;
  private volatile RecommendationModel model;
  private int port;

  /** Starts a region with a first model; newer ones arrive over the bus. */
  RegionService(String name, BackingSystems systems, RecommendationModel first) throws Exception {
    this.name = name;
    this.systems = systems;
    this.first = first;
    this.profiles = Guard.named(name + "-profiles").deadline(TIMEOUT).breaker().build();
    this.scores =
        Guard.named(name + "-models").deadline(TIMEOUT).retry(Retry.idempotent(REPLICAS)).build();
    for (int i = 1; i <= REPLICAS; i++) {
      replicas.add(new RegionModelReplica(name + "-model-" + i, systems));
    }
    restart();
  }

  @Override
  public String name() {
    return name;
  }

  /** The address of the region; the same after a restart. */
  URI address() {
    return URI.create("http://127.0.0.1:" + port);
  }

  int modelVersion() {
    return model.version();
  }

  List<RegionModelReplica> replicas() {
    return replicas;
  }

  @Override
  public void restart() throws Exception {
    model = first;
    replicas.forEach(replica -> replica.start(first));
    balancer = LoadBalancer.of(replicas);
    StaleCache.Builder<String, RecommendedPages> kept = StaleCache.with(KEPT, this::compute);
    systems.shared().ifPresent(shared -> kept.secondLevel(shared, LONGEST_WAIT));
    cache = kept.build();
    models =
        await(
            systems
                .bus()
                .subscribe(
                    BackingSystems.MODELS,
                    SubscribeOptions.defaults().withStart(StartPosition.RETAINED),
                    this::load));
    server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), port), 0);
    port = server.getAddress().getPort();
    threads = Executors.newFixedThreadPool(THREADS);
    server.setExecutor(threads);
    server.createContext("/recommend", exchange -> answer(exchange, this::recommend));
    server.createContext("/visit", exchange -> answer(exchange, this::visit));
    server.createContext("/health", exchange -> answer(exchange, query -> "well"));
    server.start();
  }

  /** Stops at once, and loses the data in memory. */
  @Override
  public void kill() {
    server.stop(0);
    threads.shutdownNow();
    models.unsubscribe();
    balancer.close();
    replicas.forEach(RegionModelReplica::kill);
  }

  @Override
  public void close() {
    kill();
  }

  /** Ignores models that arrive late or twice. */
  private void load(Delivery delivery) {
    RecommendationModel next = RecommendationModel.decode(delivery.message().payload());
    if (next.version() > model.version()) {
      replicas.forEach(replica -> replica.load(next));
      model = next;
    }
  }

  private String recommend(String user) {
    try {
      return await(cache.value(user)).serve();
    } catch (RuntimeException e) {
      // Neither the profile nor the memory is available: answers from the model's popular pages.
      RecommendationModel known = model;
      List<Integer> popular =
          RecommendationModel.best(known.scores(new float[known.pages()]), List.of());
      return new RecommendedPages(popular, Source.POPULAR).serve();
    }
  }

  private CompletableFuture<RecommendedPages> compute(String user) {
    return visited(user).thenCompose(this::compute);
  }

  private CompletableFuture<RecommendedPages> compute(List<Integer> visited) {
    float[] row = model.row(visited);
    return scores
        .callAsync(balancer, (replica, attempt) -> replica.scores(row))
        .thenApply(
            found -> new RecommendedPages(RecommendationModel.best(found, visited), Source.MODEL));
  }

  private CompletableFuture<List<Integer>> visited(String user) {
    return profiles
        .callAsync(attempt -> systems.profiles().get(user))
        .thenApply(profile -> RecommendedPages.pages(profile.value().orElse("")));
  }

  /** A client sends a user's visits one after the other, and may repeat them. */
  private String visit(String query) {
    int comma = query.indexOf(',');
    String user = query.substring(0, comma);
    int page = Integer.parseInt(query.substring(comma + 1));
    List<Integer> visited = new ArrayList<>(await(visited(user)));
    if (!visited.contains(page)) {
      visited.add(page);
      String text = RecommendedPages.text(visited);
      await(profiles.callAsync(attempt -> systems.profiles().put(user, text)));
    }
    cache.invalidate(user);
    return "stored";
  }

  /** Answers a request's query. */
  private interface Answer {
    String to(String query);
  }

  private static void answer(HttpExchange exchange, Answer answer) throws IOException {
    int status = 200;
    String text;
    try {
      text = answer.to(exchange.getRequestURI().getQuery());
    } catch (RuntimeException e) {
      status = 503;
      text = String.valueOf(e.getMessage());
    }
    byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
    exchange.sendResponseHeaders(status, bytes.length);
    try (OutputStream body = exchange.getResponseBody()) {
      body.write(bytes);
    }
  }
}
