package io.quorate.integration;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.raft.Raft;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.ConcurrentModificationException;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Lock;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.integration.leader.Context;
import org.springframework.integration.leader.DefaultCandidate;
import org.springframework.integration.support.leader.LockRegistryLeaderInitiator;
import org.springframework.integration.support.locks.LockRegistry;

/** Runs parts of Spring Integration that need locks on three nodes. */
@Timeout(300)
class QuorateLockRegistryTest {
  private static final String KEY = "order 17 / München";

  @TempDir private Path directory;
  private List<Environment> nodes;
  private final List<LockRegistry<Lock>> registries = new ArrayList<>();

  @BeforeEach
  void openNodes() {
    nodes = Environment.local(directory, "a", "b", "c");
    List<NodeId> members = nodes.stream().map(Environment::self).toList();
    nodes.forEach(node -> registries.add(open(node, members)));
  }

  private static LockRegistry<Lock> open(Environment environment, List<NodeId> members) {
    return new QuorateLockRegistry(Coordination.open(Raft.open(environment), members));
  }

  @AfterEach
  void closeNodes() {
    nodes.forEach(Environment::close);
  }

  @Test
  void a_cluster_of_one_node_is_enough() {
    Environment node = Environment.local(directory.resolve("alone"), "d").get(0);
    ClusterOptions options = ClusterOptions.of("d", "d=" + node.transport().address());
    try (Cluster cluster = Cluster.open(node, options)) {
      cluster.ready().join();
      LockRegistry<Lock> locks = new QuorateLockRegistry(cluster.coordination());

      assertThat(locks.obtain(KEY).tryLock()).isTrue();
      assertThat(CompletableFuture.supplyAsync(() -> locks.obtain(KEY).tryLock()).join()).isFalse();
    }
  }

  @Test
  void one_thread_of_all_nodes_has_the_lock_however_often_it_acquires_it() throws Exception {
    LockRegistry<Lock> mine = registries.get(0);
    mine.obtain(KEY).lock();
    assertThat(mine.obtain(KEY).tryLock()).isTrue();
    mine.obtain(KEY).unlock();

    assertThat(registries.get(1).obtain(KEY).tryLock()).isFalse();
    assertThat(CompletableFuture.supplyAsync(() -> mine.obtain(KEY).tryLock()).get()).isFalse();
    assertThatThrownBy(() -> registries.get(1).obtain(KEY).unlock())
        .isInstanceOf(IllegalMonitorStateException.class)
        .hasMessageContaining(KEY);

    mine.obtain(KEY).unlock();
    assertThat(registries.get(1).obtain(KEY).tryLock(1, TimeUnit.MINUTES)).isTrue();
    registries.get(1).obtain(KEY).unlock();
  }

  @Test
  void threads_that_share_a_lock_exclude_each_other() throws Exception {
    int[] sum = new int[1];
    Lock lock = registries.get(0).obtain(KEY);
    List<CompletableFuture<Void>> all = new ArrayList<>();
    for (int thread = 0; thread < 4; thread++) {
      all.add(
          CompletableFuture.runAsync(
              () -> {
                for (int i = 0; i < 25; i++) {
                  lock.lock();
                  try {
                    sum[0]++;
                  } finally {
                    lock.unlock();
                  }
                }
              },
              task -> new Thread(task).start()));
    }
    CompletableFuture.allOf(all.toArray(CompletableFuture[]::new)).get();

    assertThat(sum[0]).isEqualTo(100);
  }

  @Test
  void an_interrupted_thread_does_not_get_the_lock_later() throws Exception {
    Lock first = registries.get(0).obtain(KEY);
    first.lock();
    CompletableFuture<Boolean> interrupted = new CompletableFuture<>();
    Thread waiting =
        new Thread(() -> {
          try {
            registries.get(1).obtain(KEY).lockInterruptibly();
            interrupted.complete(false);
          } catch (InterruptedException e) {
            interrupted.complete(true);
          }
        });
    waiting.start();
    waiting.interrupt();

    assertThat(interrupted.get()).isTrue();
    first.unlock();
    assertThat(registries.get(2).obtain(KEY).tryLock(1, TimeUnit.MINUTES)).isTrue();
  }

  /** Reports when its node becomes the leader. */
  private static final class Leader extends DefaultCandidate {
    private final BlockingQueue<String> granted;

    Leader(String id, BlockingQueue<String> granted) {
      super(id, "reports");
      this.granted = granted;
    }

    @Override
    public void onGranted(Context context) {
      granted.add(getId());
    }
  }

  @Test
  void another_node_leads_after_the_end_of_the_leader() throws Exception {
    BlockingQueue<String> granted = new LinkedBlockingQueue<>();
    List<LockRegistryLeaderInitiator> initiators = new ArrayList<>();
    for (int i = 0; i < 2; i++) {
      LockRegistryLeaderInitiator initiator =
          new LockRegistryLeaderInitiator(registries.get(i), new Leader("" + i, granted));
      initiator.setHeartBeatMillis(50);
      initiator.start();
      initiators.add(initiator);
    }
    String first = granted.take();
    assertThat(granted.poll()).isNull();

    initiators.get(Integer.parseInt(first)).stop();

    assertThat(granted.take()).isNotEqualTo(first);
    initiators.forEach(LockRegistryLeaderInitiator::stop);
  }

  @Test
  void without_a_majority_locks_fail_with_the_reason() {
    nodes.get(0).close();
    nodes.get(1).close();

    assertThatThrownBy(() -> registries.get(2).obtain(KEY).lock())
        .isInstanceOf(IllegalStateException.class)
        .hasMessageContaining("cannot acquire the lock " + KEY);
  }

  @Test
  void without_a_majority_an_attempt_with_a_waiting_time_returns_false() throws Exception {
    nodes.get(0).close();
    nodes.get(1).close();

    assertThat(registries.get(2).obtain(KEY).tryLock(1, TimeUnit.SECONDS)).isFalse();
  }

  @Test
  void a_key_whose_text_differs_for_each_object_is_refused() {
    assertThatThrownBy(() -> registries.get(0).obtain(new byte[] {17}))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("lockKey")
        .hasMessageContaining("[B@");
  }

  @Test
  void all_objects_for_a_key_are_the_same_lock() {
    Lock first = registries.get(0).obtain(KEY);
    Lock second = registries.get(0).obtain(KEY);
    first.lock();

    assertThat(second.tryLock()).isTrue();
    second.unlock();
    second.unlock();
    assertThatThrownBy(first::unlock).isInstanceOf(IllegalMonitorStateException.class);
  }

  @Test
  void interrupts_concern_only_the_methods_that_declare_them() {
    Lock lock = registries.get(0).obtain(KEY);
    lock.lock();
    Thread.currentThread().interrupt();

    assertThat(registries.get(0).obtain("another").tryLock()).isTrue();
    assertThatThrownBy(lock::lockInterruptibly).isInstanceOf(InterruptedException.class);
    assertThat(Thread.interrupted()).isFalse();
  }

  @Test
  void a_lost_lock_is_reported_even_by_the_unlock_after_a_nested_attempt() {
    Lock lock = registries.get(0).obtain(KEY);
    lock.lock();
    nodes.get(0).close();

    assertThatThrownBy(lock::lock).isInstanceOf(ConcurrentModificationException.class);
    assertThatThrownBy(lock::unlock).isInstanceOf(ConcurrentModificationException.class);
  }
}
