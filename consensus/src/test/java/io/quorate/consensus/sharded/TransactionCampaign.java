package io.quorate.consensus.sharded;

import io.quorate.core.RefusedException;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.random.RandomGenerator;

/**
 * One seed of transactions over several shards while nodes and callers crash and the network fails.
 * Their history must be strictly serializable, and all keys must be writable in the end.
 */
final class TransactionCampaign {
  private static final int CALLERS = 5;
  private static final int FAULTS = 12;

  private final ShardCluster cluster;
  private final Simulation simulation;
  private final RandomGenerator random;
  private final List<SimNode<ShardedStore<String, Long>>> callers = new ArrayList<>();
  private final SerialOrder history = new SerialOrder();
  private final int keys;
  private boolean working = true;
  private long values;
  private int calls;

  private TransactionCampaign(long seed) {
    cluster = new ShardCluster(seed, 3).form(3, new ShardOptions(8, 3, Optional.empty()));
    simulation = cluster.simulation;
    random = simulation.random("campaign");
    keys = 2 + random.nextInt(5);
    callers.addAll(cluster.nodes);
    for (int i = cluster.nodes.size(); i < CALLERS; i++) {
      callers.add(cluster.client("caller-" + i));
    }
  }

  /** Runs the seed and returns the number of answered calls; a failure names the seed. */
  static int run(long seed) {
    TransactionCampaign campaign = new TransactionCampaign(seed);
    try {
      campaign.play();
      return campaign.history.returned();
    } catch (Throwable e) {
      throw new AssertionError("seed " + seed + " (TransactionCampaign): " + e, e);
    } finally {
      campaign.cluster.close();
    }
  }

  private void play() {
    callers.forEach(this::next);
    simulation.run(Duration.ofMillis(100));
    for (int i = 0; i < FAULTS; i++) {
      disturb();
      // Some faults last longer than the timeout of callers that wait for a lock.
      simulation.run(Duration.ofMillis(50 + random.nextInt(random.nextInt(4) == 0 ? 4_000 : 400)));
    }
    heal();
    simulation.run(Duration.ofSeconds(5));
    working = false;
    simulation.run(Duration.ofSeconds(15));
    SerialOrder.Call last = history.call("last", simulation.nowNanos());
    cluster.await(work(cluster.store(0), last, keys, true));
    last.returned(simulation.nowNanos());
    history.check();
  }

  private void disturb() {
    heal();
    SimNode<ShardedStore<String, Long>> node = callers.get(random.nextInt(CALLERS));
    SimNode<ShardedStore<String, Long>> other = callers.get(random.nextInt(CALLERS));
    switch (random.nextInt(5)) {
      case 0, 1 -> node.crash();
      case 2 -> simulation.network().isolate(node.id());
      case 3 -> simulation.network().breakConnections(node.id(), other.id());
      default -> node.kill();
    }
  }

  private void heal() {
    simulation.network().heal();
    callers.forEach(SimNode::restart);
  }

  private void next(SimNode<ShardedStore<String, Long>> caller) {
    if (!working) {
      return;
    }
    Duration pause = Duration.ofMillis(1 + random.nextInt(30));
    if (!caller.isRunning()) {
      simulation.at(pause, () -> next(caller));
      return;
    }
    SerialOrder.Call call = history.call(caller.id() + "-" + calls++, simulation.nowNanos());
    CompletableFuture<?> done = operate(caller.service(), call);
    boolean[] went = new boolean[1];
    Runnable goOn =
        () -> {
          if (!went[0]) {
            went[0] = true;
            simulation.at(pause, () -> next(caller));
          }
        };
    done.whenComplete((result, failure) -> {
      if (failure == null) {
        call.returned(simulation.nowNanos());
      } else if (FailureInspector.cause(failure) instanceof RefusedException) {
        call.hadNoEffect();
      }
      goOn.run();
    });
    // The answer of a caller that has crashed never comes.
    simulation.at(Duration.ofSeconds(12), goOn);
  }

  private CompletableFuture<?> operate(ShardedStore<String, Long> store, SerialOrder.Call call) {
    String key = "key-" + random.nextInt(keys);
    return switch (random.nextInt(6)) {
      case 0 ->
          store
              .get(key)
              .thenAccept(found -> call.read(key, found.map(is -> is.value()).orElse(0L)));
      case 1 -> replace(store, call, key);
      case 2 -> work(store, call, Math.min(keys, 3), true);
      default -> work(store, call, 1 + random.nextInt(Math.min(keys, 3)), false);
    };
  }

  /** Replaces a value without a transaction. */
  private CompletableFuture<?> replace(
      ShardedStore<String, Long> store, SerialOrder.Call call, String key) {
    return store
        .get(key)
        .thenCompose(found -> {
          call.read(key, found.map(is -> is.value()).orElse(0L));
          long value = ++values;
          call.write(key, value);
          return found.isPresent()
              ? store.compareAndSet(key, found.get().version(), value)
              : store.putIfAbsent(key, value);
        })
        .thenAccept(version -> {
          if (version.isEmpty()) {
            throw new RefusedException("another write came first");
          }
        });
  }

  /** Reads {@code count} neighbouring keys, and replaces some of their values. */
  private CompletableFuture<Boolean> work(
      ShardedStore<String, Long> store, SerialOrder.Call call, int count, boolean readOnly) {
    int first = random.nextInt(keys);
    int written = readOnly ? 0 : 1 + random.nextInt(count);
    return store.transact(tx -> {
      call.begin();
      CompletableFuture<Boolean> all = CompletableFuture.completedFuture(true);
      for (int i = 0; i < count; i++) {
        String key = "key-" + (first + i) % keys;
        boolean writes = i < written;
        all =
            all.thenCombine(
                tx.get(key),
                (before, found) -> {
                  call.read(key, found.orElse(0L));
                  if (writes) {
                    long value = ++values;
                    call.write(key, value);
                    tx.put(key, value);
                  }
                  return true;
                });
      }
      return all;
    });
  }
}
