package io.quorate.compatibility;

import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.RaftOptions;
import io.quorate.consensus.sharded.ShardedStore;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.StoreOptions;
import io.quorate.consensus.topic.ReplicatedTopics;
import io.quorate.consensus.topic.TopicsOptions;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.OperationException;
import io.quorate.core.codec.Codec;
import io.quorate.core.pubsub.BusOptions;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;

/** The components of one node that the first two releases lack, opened through the public API. */
final class Components {
  private static final long SNAPSHOT_LOG_BYTES = 4 << 20;

  final Coordination shared;
  final ConsistentStore<String, String> documents;
  final ReplicatedTopics topics;
  final ShardedStore<String, Long> accounts;

  Components(Environment environment) {
    Raft raft = raft(environment);
    List<NodeId> members = Data.MEMBERS;
    StoreOptions store = StoreOptions.defaults().withOnDisk(true);
    TopicsOptions files = TopicsOptions.defaults().withOnDisk(true);
    BusOptions bus = ReplicatedTopics.busDefaults().withTimeout(Services.PATIENCE);
    shared = Coordination.open(raft, members);
    documents = ConsistentStore.open(raft, "documents", members, Codec.STRING, Codec.STRING, store);
    topics = ReplicatedTopics.open(raft, "events", members, files, bus);
    accounts = ShardedStore.open(raft, "accounts", shared.item("shards"), Codec.STRING, Codec.LONG);
  }

  static Raft raft(Environment environment) {
    RaftOptions options = RaftOptions.defaults().withOperationTimeout(Services.PATIENCE);
    return Raft.open(environment, options.withSnapshotLogBytes(SNAPSHOT_LOG_BYTES));
  }

  /** Repeats a call that fails while a component starts or a snapshot is in progress. */
  static void retry(Supplier<CompletableFuture<Void>> call) throws InterruptedException {
    long endNanos = System.nanoTime() + Services.PATIENCE.toNanos();
    while (true) {
      try {
        Services.await(call.get());
        return;
      } catch (CompletionException e) {
        if (!(e.getCause() instanceof OperationException) || System.nanoTime() - endNanos > 0) {
          throw e;
        }
        TimeUnit.MILLISECONDS.sleep(20);
      }
    }
  }

  /** Waits for up to {@link Services#PATIENCE} until {@code condition} holds. */
  static void await(BooleanSupplier condition, String problem) throws InterruptedException {
    long endNanos = System.nanoTime() + Services.PATIENCE.toNanos();
    while (!condition.getAsBoolean()) {
      require(System.nanoTime() - endNanos < 0, problem);
      TimeUnit.MILLISECONDS.sleep(20);
    }
  }

  static void require(boolean holds, String problem) {
    if (!holds) {
      throw new AssertionError(problem);
    }
  }
}
