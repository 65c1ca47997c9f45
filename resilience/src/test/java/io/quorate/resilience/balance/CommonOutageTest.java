package io.quorate.resilience.balance;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.resilience.Guard;
import java.net.SocketException;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** A balancer in the seconds after all of its replicas have failed together. */
class CommonOutageTest {
  private static final long MILLI = 1_000_000;

  /** Replicas that answer within 1 ms, and a client that calls every 10 ms. */
  private static final class Service {
    final Set<String> down = new HashSet<>();
    final Set<String> slow = new HashSet<>();
    final List<String> names;
    private final VirtualTime time = new VirtualTime();
    private final Guard guard = Guard.named("service").time(time, time).build();
    private final LoadBalancer<String> balancer;

    Service(int count, EjectionOptions ejection) {
      names = IntStream.range(0, count).mapToObj(i -> "r" + i).toList();
      balancer =
          LoadBalancer.<String>builder()
              .time(time, time)
              .seed(count)
              .ejection(ejection)
              .build(names.stream().map(Replica::of).toList());
      call(100);
    }

    /** Returns the number of calls that each replica got. */
    Map<String, Integer> call(int calls) {
      Map<String, Integer> counts = new TreeMap<>();
      names.forEach(name -> counts.put(name, 0));
      for (int i = 0; i < calls; i++) {
        guard.callAsync(
            balancer,
            (replica, attempt) -> {
              counts.merge(replica, 1, Integer::sum);
              return answerOf(replica);
            });
        time.runFor(10 * MILLI);
      }
      return counts;
    }

    private CompletableFuture<String> answerOf(String replica) {
      if (down.contains(replica)) {
        return CompletableFuture.failedFuture(new SocketException("network is unreachable"));
      }
      CompletableFuture<String> answer = new CompletableFuture<>();
      time.schedule(slow.contains(replica) ? 20 * MILLI : MILLI, () -> answer.complete(replica));
      return answer;
    }

    void outage(int calls) {
      down.addAll(names);
      call(calls);
      down.clear();
    }
  }

  @Test
  void a_replica_that_is_slow_after_the_outage_is_avoided() {
    for (int count : new int[] {2, 3, 8}) {
      for (int failedCalls : new int[] {30, 200}) {
        for (int slow = 0; slow < count; slow++) {
          Service service = new Service(count, EjectionOptions.defaults());
          service.outage(failedCalls);
          service.slow.add("r" + slow);
          service.call(100);

          assertThat(service.call(100).get("r" + slow))
              .as("calls to r%s of %s after %s failures", slow, count, failedCalls)
              .isLessThan(5);
        }
      }
    }
  }

  @Test
  void all_replicas_get_calls_within_a_second() {
    Service service = new Service(8, EjectionOptions.defaults());
    service.outage(200);
    service.call(50);

    assertThat(service.call(50)).doesNotContainValue(0);
  }

  @Test
  void a_replica_that_stays_down_fails_few_further_calls() {
    Service service = new Service(4, EjectionOptions.none());
    service.outage(200);
    service.down.add("r0");

    assertThat(service.call(500).get("r0")).isBetween(1, 3);
  }

  @Test
  void a_replica_that_failed_alone_keeps_its_penalty() {
    Service service = new Service(2, EjectionOptions.none());
    service.down.add("r0");

    assertThat(service.call(500)).containsEntry("r0", 1);
  }
}
