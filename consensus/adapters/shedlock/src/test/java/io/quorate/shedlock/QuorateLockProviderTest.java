package io.quorate.shedlock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.raft.Raft;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import net.javacrumbs.shedlock.core.ClockProvider;
import net.javacrumbs.shedlock.core.DefaultLockingTaskExecutor;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockExtender;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.core.LockingTaskExecutor;
import net.javacrumbs.shedlock.core.SimpleLock;
import net.javacrumbs.shedlock.support.LockException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Runs ShedLock's own executor on three nodes. */
@Timeout(300)
class QuorateLockProviderTest {
  private static final Duration HOUR = Duration.ofHours(1);

  @TempDir private Path directory;
  private List<Environment> nodes;
  private final List<LockProvider> providers = new ArrayList<>();

  @BeforeEach
  void openNodes() {
    nodes = Environment.local(directory, "a", "b", "c");
    List<NodeId> members = nodes.stream().map(Environment::self).toList();
    nodes.forEach(node -> providers.add(open(node, members)));
  }

  @AfterEach
  void closeNodes() {
    nodes.forEach(Environment::close);
  }

  private static LockProvider open(Environment environment, List<NodeId> members) {
    return new QuorateLockProvider(Coordination.open(Raft.open(environment), members));
  }

  private LockProvider provider(int node) {
    return providers.get(node);
  }

  private static LockConfiguration lock(Duration most, Duration least) {
    return new LockConfiguration(ClockProvider.now(), "nightly invoices", most, least);
  }

  @Test
  void a_cluster_of_one_node_is_enough() {
    Environment node = Environment.local(directory.resolve("alone"), "d").get(0);
    ClusterOptions options = ClusterOptions.of("d", "d=" + node.transport().address());
    try (Cluster cluster = Cluster.open(node, options)) {
      cluster.ready().join();
      LockProvider locks = new QuorateLockProvider(cluster.coordination());

      assertThat(locks.lock(lock(HOUR, HOUR))).isPresent();
      assertThat(locks.lock(lock(HOUR, HOUR))).isEmpty();
    }
  }

  @Test
  void a_task_runs_on_one_node_at_a_time() throws Throwable {
    LockingTaskExecutor first = new DefaultLockingTaskExecutor(provider(0));
    LockingTaskExecutor second = new DefaultLockingTaskExecutor(provider(1));
    List<String> runs = new ArrayList<>();

    first.executeWithLock(
        (LockingTaskExecutor.Task)
            () -> {
              runs.add("first");
              // On a thread of its own, since ShedLock lets a task call itself.
              CompletableFuture.runAsync(() ->
                      second.executeWithLock(
                          (Runnable) () -> runs.add("at the same time"), lock(HOUR, Duration.ZERO)))
                  .join();
            },
        lock(HOUR, Duration.ZERO));
    second.executeWithLock((Runnable) () -> runs.add("afterwards"), lock(HOUR, Duration.ZERO));

    assertThat(runs).containsExactly("first", "afterwards");
  }

  @Test
  void a_short_task_is_not_repeated_by_a_node_whose_clock_is_behind() {
    provider(0).lock(lock(HOUR, HOUR)).orElseThrow().unlock();

    assertThat(provider(1).lock(lock(HOUR, HOUR))).isEmpty();
  }

  @Test
  void the_lock_of_a_dead_node_ends_after_its_longest_time() {
    provider(0).lock(lock(Duration.ofMillis(200), Duration.ZERO)).orElseThrow();
    nodes.get(0).close();

    Optional<SimpleLock> next = Optional.empty();
    while (next.isEmpty()) {
      next = provider(1).lock(lock(HOUR, Duration.ZERO));
    }
  }

  @Test
  void a_task_extends_its_lock_unless_another_node_has_it() {
    SimpleLock held = provider(0).lock(lock(Duration.ofMillis(200), Duration.ZERO)).orElseThrow();
    Optional<SimpleLock> longer = held.extend(HOUR, Duration.ZERO);
    if (longer.isPresent()) {
      assertThat(provider(1).lock(lock(HOUR, Duration.ZERO))).isEmpty();
      longer.get().unlock();
    }

    SimpleLock others = provider(1).lock(lock(HOUR, Duration.ZERO)).orElseThrow();
    assertThat(provider(0).lock(lock(HOUR, Duration.ZERO))).isEmpty();
    others.unlock();
  }

  @Test
  void without_a_majority_no_task_runs_and_the_reason_is_named() {
    nodes.get(0).close();
    nodes.get(1).close();

    assertThatThrownBy(() -> provider(2).lock(lock(HOUR, Duration.ZERO)))
        .isInstanceOf(LockException.class)
        .hasMessageContaining("lock nightly invoices: ");
  }

  @Test
  void a_running_task_extends_its_lock() {
    List<String> runs = new ArrayList<>();
    LockingTaskExecutor executor = new DefaultLockingTaskExecutor(provider(2));

    executor.executeWithLock(
        (Runnable)
            () -> {
              LockExtender.extendActiveLock(HOUR, Duration.ZERO);
              runs.add("extended");
            },
        lock(HOUR, Duration.ZERO));

    assertThat(runs).containsExactly("extended");
  }

  @Test
  void a_clock_that_is_set_back_during_a_task_does_not_prolong_the_lock() {
    unlockWithClockShiftedBy(Duration.ofDays(-1), provider(0).lock(lock(HOUR, Duration.ZERO)));

    assertThat(provider(1).lock(lock(HOUR, Duration.ZERO))).isPresent();
  }

  @Test
  void a_clock_that_is_set_forward_during_a_task_does_not_shorten_the_lock() {
    unlockWithClockShiftedBy(Duration.ofDays(1), provider(0).lock(lock(HOUR, HOUR)));

    assertThat(provider(1).lock(lock(HOUR, HOUR))).isEmpty();
  }

  private static void unlockWithClockShiftedBy(Duration shift, Optional<SimpleLock> held) {
    ClockProvider.setClock(Clock.offset(Clock.systemUTC(), shift));
    try {
      held.orElseThrow().unlock();
    } finally {
      ClockProvider.setClock(Clock.systemUTC());
    }
  }

  @Test
  void a_task_runs_even_if_its_lock_lasts_no_time() {
    assertThat(provider(0).lock(lock(Duration.ZERO, Duration.ZERO))).isPresent();
  }
}
