package io.quorate.examples.platform;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.transport.Endpoint;
import io.quorate.core.transport.Handler;
import io.quorate.resilience.Bulkhead;
import io.quorate.resilience.Guard;
import io.quorate.resilience.Hedge;
import io.quorate.resilience.RealTime;
import io.quorate.resilience.Retry;
import io.quorate.resilience.Timer;
import io.quorate.resilience.balance.BalancerOptions;
import io.quorate.resilience.balance.HealthChecker;
import io.quorate.resilience.balance.LoadBalancer;
import io.quorate.resilience.balance.RegionRouter;
import io.quorate.resilience.balance.Replica;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.LongSupplier;

/**
 * All replicas as their users see them: one call, answered in the user's own region or, if that has
 * failed, in another. The users of each region have a node of their own, with a balancer for each
 * region that checks the replicas' health, and a router over the three.
 */
final class Front implements AutoCloseable {
  /** A prediction from the user's own region that comes later is of no use. */
  static final Duration LOCAL_DEADLINE = Duration.ofMillis(250);

  /** The limit for a prediction from another region; enough for two attempts there. */
  static final Duration DEADLINE = Duration.ofMillis(600);

  /** Bounds the queues in an overload, and admits 25,000 calls a second to a region 150 ms away. */
  private static final int MOST_AT_ONCE = 4_000;

  /** Shorter delays come from the machine that all replicas share, where a hedge only adds work. */
  private static final Duration HEDGE_AFTER = Duration.ofMillis(50);

  private static final HealthChecker.Options HEALTH =
      new HealthChecker.Options(Duration.ofMillis(1_000), Duration.ofMillis(900), 0.1, 1, 3);
  /** Quick, since faults last seconds. One of its two replicas can carry a region. */
  private static final RegionRouter.Options ROUTES =
      new RegionRouter.Options(
          0.5, 0.5, 2, Duration.ofSeconds(1), Duration.ofSeconds(2), Duration.ofSeconds(1), 0.8);

  /** An answer, the replica that gave it, and whether that is in the user's region. */
  record Answer(Prediction prediction, NodeId replica, boolean isLocal) {}

  /** The sources of time and chance, real or simulated. */
  record Time(LongSupplier clock, Timer timer, LongSupplier seeds) {
    static final Time REAL = new Time(RealTime.clock(), RealTime.timer(), RealTime::seed);
  }

  private final Time time;
  private final Map<NodeId, String> replicas;
  private final Map<String, Endpoint> endpoints = new LinkedHashMap<>();
  private final List<Map<String, LoadBalancer<NodeId>>> allBalancers = new ArrayList<>();
  private final Map<String, LoadBalancer<NodeId>> balancers = new LinkedHashMap<>();
  private final Map<String, RegionRouter<NodeId>> routers = new LinkedHashMap<>();
  private final Guard guard;

  /** The remote replicas that the balancers have. Guarded by this. */
  private final Set<NodeId> remote = new TreeSet<>();

  /** The way from the nodes of {@code users} to {@code replicas}, whose values are regions. */
  Front(List<Environment> users, Map<NodeId, String> replicas, Chronicle chronicle, Time time) {
    this.time = time;
    this.replicas = new ConcurrentSkipListMap<>(replicas);
    users.forEach(node -> open(node, chronicle));
    guard =
        Guard.named("predict")
            .time(time.clock(), time.timer())
            .seed(time.seeds().getAsLong())
            .deadline(DEADLINE)
            .limit(Bulkhead.of("predict", MOST_AT_ONCE))
            .retry(Retry.idempotent(4))
            .hedge(Hedge.defaults().withFloor(HEDGE_AFTER).withFirst(HEDGE_AFTER))
            .build();
  }

  private void open(Environment users, Chronicle chronicle) {
    String home = users.zone().orElseThrow();
    endpoints.put(
        home,
        users.transport().open(PlatformNode.PREDICT, users.eventLoop("predict"), Handler.NONE));
    Map<String, LoadBalancer<NodeId>> nearestFirst = new LinkedHashMap<>();
    Platform.REGIONS.stream()
        .sorted(Comparator.comparing(region -> Platform.roundTrip(home, region)))
        .forEach(region -> nearestFirst.put(region, balancer(home, region)));
    allBalancers.add(nearestFirst);
    balancers.put(home, nearestFirst.get(home));
    routers.put(
        home,
        RegionRouter.<NodeId>builder()
            .regions(nearestFirst)
            .options(ROUTES)
            .clock(time.clock())
            .seed(time.seeds().getAsLong())
            .listener(new Routes(home, chronicle))
            .build());
  }

  private LoadBalancer<NodeId> balancer(String home, String region) {
    Endpoint endpoint = endpoints.get(home);
    return LoadBalancer.<NodeId>builder()
        .time(time.clock(), time.timer())
        .seed(time.seeds().getAsLong())
        .options(BalancerOptions.defaults().withSlowStart(Duration.ofSeconds(1)))
        .health((replica, timeoutNanos) -> probe(endpoint, replica, timeoutNanos), HEALTH)
        .build(
            replicas.keySet().stream()
                .filter(replica -> replicas.get(replica).equals(region))
                .map(Replica::of)
                .toList());
  }

  /** Tells of the routes of one region's users. */
  private record Routes(String users, Chronicle chronicle) implements RegionRouter.Listener {
    @Override
    public void onLeft(String region) {
      if (region.equals(users)) {
        chronicle.event("users in " + users + " are sent to another region");
      }
    }

    @Override
    public void onReturning(String region) {
      if (region.equals(users)) {
        chronicle.event("users in " + users + " return to their own region gradually");
      }
    }
  }

  private static CompletionStage<Boolean> probe(
      Endpoint endpoint, NodeId replica, long timeoutNanos) {
    return endpoint
        .request(replica, new byte[0], Duration.ofNanos(timeoutNanos))
        .thenApply(pong -> true);
  }

  /** The answer for a user who lives in {@code region}. Fails once the deadline has passed. */
  CompletableFuture<Answer> predict(String region, String user, String text) {
    byte[] question = question(user, text);
    return guard.callAsync(
        routers.get(region),
        // A late answer still counts. The hedge covers a slow replica, so no attempt is cut short.
        (replica, attempt) ->
            ask(
                region,
                replica,
                question,
                Duration.ofNanos(Math.max(1, attempt.remainingNanos()))));
  }

  /** Asks one replica from its own region, whatever anybody thinks of it. */
  CompletableFuture<Answer> predictAt(NodeId replica, String user, String text) {
    return ask(replicas.get(replica), replica, question(user, text), Duration.ofSeconds(2));
  }

  private CompletableFuture<Answer> ask(
      String region, NodeId replica, byte[] question, Duration timeout) {
    boolean isLocal = replicas.get(replica).equals(region);
    return endpoints
        .get(region)
        .request(replica, question, timeout)
        .thenApply(bytes -> new Answer(Prediction.decode(bytes), replica, isLocal));
  }

  private static byte[] question(String user, String text) {
    return new ByteWriter().text(user).text(text).toByteArray();
  }

  /** Makes all balancers use exactly these remote replicas, beside the members. */
  synchronized void useRemote(List<Replica<String>> found) {
    Set<NodeId> gone = new TreeSet<>(remote);
    for (Replica<String> replica : found) {
      NodeId id = NodeId.of(replica.target());
      gone.remove(id);
      if (remote.add(id)) {
        replicas.put(id, replica.zone());
        allBalancers.forEach(byRegion -> byRegion.get(replica.zone()).add(Replica.of(id)));
      }
    }
    for (NodeId id : gone) {
      remote.remove(id);
      allBalancers.forEach(byRegion -> byRegion.get(replicas.get(id)).remove(id));
    }
  }

  synchronized boolean knows(NodeId replica) {
    return remote.contains(replica);
  }

  /** The balancer of each region's users over its own replicas. */
  Map<String, LoadBalancer<NodeId>> balancers() {
    return balancers;
  }

  /** The router of each region's users. */
  Map<String, RegionRouter<NodeId>> routers() {
    return routers;
  }

  /** The outcomes of all calls so far. */
  Guard.Stats stats() {
    return guard.stats();
  }

  @Override
  public void close() {
    routers.values().forEach(RegionRouter::close);
    allBalancers.forEach(byRegion -> byRegion.values().forEach(LoadBalancer::close));
    endpoints.values().forEach(Endpoint::close);
  }
}
