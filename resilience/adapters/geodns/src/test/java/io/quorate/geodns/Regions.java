package io.quorate.geodns;

import io.quorate.resilience.Timer;
import io.quorate.resilience.balance.HealthChecker;
import io.quorate.resilience.balance.LoadBalancer;
import io.quorate.resilience.balance.RegionRouter;
import io.quorate.resilience.balance.Replica;
import java.net.InetAddress;
import java.time.Duration;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;

/**
 * Three regions on a virtual clock, each of which can be down, and a zone that resolves to them.
 */
final class Regions implements Timer {
  static final Map<String, List<InetAddress>> ADDRESSES = new LinkedHashMap<>();

  static {
    ADDRESSES.put(
        "eu", List.of(IpAddressParser.of("192.0.2.1"), IpAddressParser.of("2001:db8::1")));
    ADDRESSES.put("us", List.of(IpAddressParser.of("192.0.2.2")));
    ADDRESSES.put("ap", List.of(IpAddressParser.of("192.0.2.3")));
  }

  static final Networks NETWORKS =
      Networks.builder()
          .network("198.51.100.0/24", "us", "eu")
          .network("203.0.113.0/24", "ap")
          .network("2001:db8:7::/48", "ap")
          .build();

  private record Task(long atNanos, long number, Runnable action) {}

  private final PriorityQueue<Task> tasks =
      new PriorityQueue<>(Comparator.comparingLong(Task::atNanos).thenComparing(Task::number));
  private long nowNanos;
  private long scheduled;

  final Set<String> down = new TreeSet<>();
  final RegionRouter<String> router;

  Regions() {
    RegionRouter.Builder<String> builder = RegionRouter.<String>builder().time(this::now, this);
    for (String region : ADDRESSES.keySet()) {
      builder.region(
          region,
          LoadBalancer.<String>builder().time(this::now, this).build(List.of(Replica.of(region))));
    }
    router =
        builder
            .probe(
                (region, timeoutNanos) -> CompletableFuture.completedFuture(!down.contains(region)),
                HealthChecker.Options.defaults())
            .seed(1)
            .build();
  }

  private long now() {
    return nowNanos;
  }

  @Override
  public Runnable schedule(long delayNanos, Runnable action) {
    Task task = new Task(nowNanos + delayNanos, scheduled++, action);
    tasks.add(task);
    return () -> tasks.remove(task);
  }

  void runFor(Duration time) {
    long end = nowNanos + time.toNanos();
    while (!tasks.isEmpty() && tasks.peek().atNanos() <= end) {
      Task task = tasks.remove();
      nowNanos = task.atNanos();
      task.action().run();
    }
    nowNanos = end;
  }

  /** The zone {@code geo.example.} with the name {@code api.v1.geo.example.}. */
  GeoDns.Builder zone(Nearest nearest) {
    return GeoDns.zone("geo.example")
        .nameServer("ns1.geo.example", "192.0.2.53")
        .name("api.v1.geo.example", router, ADDRESSES, nearest);
  }
}
