package io.quorate.resilience;

import static io.quorate.resilience.Breakers.MILLI;
import static io.quorate.resilience.Breakers.SECOND;
import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.resilience.balance.LoadBalancer;
import io.quorate.resilience.balance.Replica;
import java.net.ConnectException;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.NoSuchElementException;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * A day of operation on default options: 24 hours of calls through a guard and a balancer, with bad
 * requests, an outage, a dead replica, a scale-out and a deploy.
 *
 * <p>Throughput must recover within 10 s of a deployment, and within 10 s plus two call latencies
 * of an outage.
 */
@Tag("campaign")
class SimulatedDayTest {
  private static final long MINUTE = 60 * SECOND;
  private static final long HOUR = 60 * MINUTE;

  /** Services with different rates of calls, latencies and shares of invalid requests. */
  private enum Service {
    FREQUENT_AND_QUICK(10, 10 * MILLI, 10),
    FREQUENT_AND_SLOW(4, 2 * SECOND, 20),
    RARE_AND_QUICK(0.2, 5 * MILLI, 30),
    RARE_AND_SLOW(0.05, 10 * SECOND, 5);

    final double perSecond;
    final long medianNanos;
    final int badPercent;

    Service(double perSecond, long medianNanos, int badPercent) {
      this.perSecond = perSecond;
      this.medianNanos = medianNanos;
      this.badPercent = badPercent;
    }
  }

  private static final class Server {
    final String name;
    boolean isUp = true;
    int healthySeconds;

    /** Healthy seconds during which the balancer did not use this server. */
    int secondsOut;

    Server(String name) {
      this.name = name;
    }

    @Override
    public String toString() {
      return name + ": " + secondsOut + " of " + healthySeconds + " s out";
    }
  }

  /** Valid requests sent in one period of time, and those that were answered. */
  private static final class Count {
    final String name;
    final long fromNanos;
    final long untilNanos;
    int sent;
    int answered;

    /** The failures of the others, by type. */
    final Map<String, Integer> failures = new TreeMap<>();

    Count(String name, long fromNanos, long untilNanos) {
      this.name = name;
      this.fromNanos = fromNanos;
      this.untilNanos = untilNanos;
    }
  }

  private final VirtualTime time = new VirtualTime();
  private final SplittableRandom random = new SplittableRandom(1);
  private final List<Server> servers = new ArrayList<>(List.of(new Server("v1-0")));

  /** All servers of the day. */
  private final Set<Server> all = new LinkedHashSet<>(servers);

  private final List<Count> counts = new ArrayList<>();
  private final LoadBalancer<Server> balancer =
      LoadBalancer.<Server>builder()
          .time(time, time)
          .seed(1)
          .build(List.of(Replica.of(servers.get(0))));

  private void set(int index, Server server) {
    all.add(server);
    if (index == servers.size()) {
      servers.add(server);
    } else {
      servers.set(index, server);
    }
    balancer.set(servers.stream().map(Replica::of).toList());
  }

  private CompletableFuture<String> send(Service service, Server server, boolean isBad) {
    CompletableFuture<String> answer = new CompletableFuture<>();
    // The logarithm is normally distributed: one answer in a hundred takes four times the median.
    double factor = Math.exp(0.6 * gaussian());
    long nanos = server.isUp ? (long) (service.medianNanos * factor) : MILLI;
    time.schedule(
        nanos,
        () -> {
          if (!server.isUp) {
            answer.completeExceptionally(new ConnectException("connection refused"));
          } else if (isBad) {
            answer.completeExceptionally(new NoSuchElementException("no such item"));
          } else {
            answer.complete("item");
          }
        });
    return answer;
  }

  private double gaussian() {
    return Math.sqrt(-2 * Math.log(1 - random.nextDouble()))
        * Math.cos(2 * Math.PI * random.nextDouble());
  }

  private void arrive(Service service, Guard guard) {
    double pause = -Math.log(1 - random.nextDouble()) / service.perSecond;
    time.schedule((long) (pause * SECOND), () -> arrive(service, guard));
    boolean isBad = random.nextInt(100) < service.badPercent;
    CompletableFuture<String> call =
        guard.callAsync(balancer, (server, attempt) -> send(service, server, isBad));
    if (isBad) {
      return;
    }
    long nowNanos = time.getAsLong();
    for (Count count : counts) {
      if (nowNanos >= count.fromNanos && nowNanos < count.untilNanos) {
        count.sent++;
        call.whenComplete((item, failure) -> {
          if (failure == null) {
            count.answered++;
          } else {
            count.failures.merge(failure.getClass().getSimpleName(), 1, Integer::sum);
          }
        });
      }
    }
  }

  private void watch() {
    for (Server server : servers) {
      LoadBalancer.State state = balancer.state(server).orElseThrow();
      if (server.isUp) {
        server.healthySeconds++;
        boolean isOut =
            state == LoadBalancer.State.EJECTED || state == LoadBalancer.State.UNHEALTHY;
        server.secondsOut += isOut ? 1 : 0;
      }
    }
    time.schedule(SECOND, this::watch);
  }

  private void at(long nanos, Runnable event) {
    time.schedule(nanos, event);
  }

  /** Asserts that throughput has recovered 10 s after {@code nanos}, and stays so for an hour. */
  private void backAfter(String event, long nanos) {
    long backNanos = nanos + 10 * SECOND;
    // Counted apart, since an hour would hide a recovery that takes half a minute longer.
    counts.add(new Count(event + ", at first", backNanos, backNanos + 10 * SECOND));
    counts.add(new Count(event, nanos + 10 * SECOND, nanos + HOUR));
  }

  @ParameterizedTest
  @EnumSource
  void healthy_replicas_are_used_and_throughput_returns_after_each_event(Service service) {
    Guard guard =
        Guard.named("service")
            .time(time, time)
            .seed(1)
            .retry(Retry.idempotent(3))
            .breaker()
            .limit(AdaptiveLimit.of("service", AdaptiveLimit.Options.defaults(), 0))
            .build();
    for (int i = 1; i < 4; i++) {
      set(i, new Server("v1-" + i));
    }
    counts.add(new Count("start", 0, 6 * HOUR));

    at(6 * HOUR, () -> servers.forEach(server -> server.isUp = false));
    at(6 * HOUR + 2 * MINUTE, () -> servers.forEach(server -> server.isUp = true));
    backAfter("outage", 6 * HOUR + 2 * MINUTE);

    at(9 * HOUR, () -> servers.get(0).isUp = false);
    backAfter("loss of a replica", 9 * HOUR);
    at(10 * HOUR, () -> servers.get(0).isUp = true);
    backAfter("return of a replica", 10 * HOUR);

    for (int i = 4; i < 8; i++) {
      int index = i;
      at(12 * HOUR, () -> set(index, new Server("v1-" + index)));
    }
    backAfter("scale-out", 12 * HOUR);

    for (int i = 0; i < 8; i++) {
      int index = i;
      long beginNanos = 18 * HOUR + i * MINUTE;
      at(beginNanos, () -> servers.get(index).isUp = false);
      at(beginNanos + 20 * SECOND, () -> set(index, new Server("v2-" + index)));
    }
    backAfter("deploy", 18 * HOUR + 8 * MINUTE);

    arrive(service, guard);
    watch();
    time.advance(24 * HOUR);

    assertThat(all)
        .hasSize(16)
        .allSatisfy(server ->
            assertThat((double) server.secondsOut / server.healthySeconds)
                .as("share of its time that a healthy replica was out: %s", server)
                .isLessThan(0.01));
    assertThat(counts)
        .filteredOn(count -> count.sent > 0)
        .hasSizeGreaterThan(5)
        .allSatisfy(count ->
            assertThat((double) count.answered / count.sent)
                .as("of %s good requests after %s: %s", count.sent, count.name, count.failures)
                .isGreaterThan(0.99));
  }
}
