package io.quorate.consensus.sharded;

import io.quorate.consensus.raft.RaftOptions;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.raft.Role;
import io.quorate.consensus.raft.client.ClientService;
import io.quorate.consensus.replica.ReadDelayCallback;
import io.quorate.consensus.store.Scan;
import io.quorate.consensus.store.access.LocalAccess;
import io.quorate.consensus.store.access.StoreAccess;
import io.quorate.consensus.store.state.KeyedRecord;
import io.quorate.core.Environment;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;

/**
 * Reads keys directly from the replicas that lead on this node, without a request of the shard's
 * client. Thread-safe.
 *
 * <p>The role of a replica only selects this path. A majority confirms each read as usual, so a
 * deposed or removed replica returns no stale value. If the read is delayed or fails, the shard's
 * client is asked too, and the first answer counts.
 */
final class LocalLeaderReader implements ShardAccess.KeyReader {
  /** The time until a read counts as delayed, as for an attempt of the client. */
  private static final int ELECTION_TIMEOUTS_PER_ATTEMPT = 4;

  /** The time without direct reads of a replica after a delay or a failure. */
  private static final long PAUSE_NANOS = 30_000_000_000L;

  private final Environment environment;
  private final Scope scope;
  private final ShardAccess.KeyReader clients;
  private final long maxWaitNanos;
  private final long timeoutNanos;
  private final Map<Integer, Replica> replicas = new ConcurrentSkipListMap<>();

  private static final class Replica {
    final LocalAccess access;

    /** The replica is not read directly until this time. */
    volatile long resumeNanos;

    Replica(LocalAccess access, long nowNanos) {
      this.access = access;
      this.resumeNanos = nowNanos;
    }

    boolean serves(long nowNanos) {
      return nowNanos - resumeNanos >= 0 && access.node().status().role() == Role.LEADER;
    }
  }

  /** Creates a reader that passes all other reads to {@code clients}. */
  LocalLeaderReader(
      Environment environment, Scope scope, RaftOptions options, ShardAccess.KeyReader clients) {
    this.environment = environment;
    this.scope = scope;
    this.clients = clients;
    this.maxWaitNanos = ELECTION_TIMEOUTS_PER_ATTEMPT * options.electionTimeout().toNanos();
    this.timeoutNanos = options.operationTimeout().toNanos();
  }

  /** Uses this node's replica of {@code shard} until the replica closes. */
  void add(int shard, LocalAccess access) {
    Replica replica = new Replica(access, scope.nowNanos());
    replicas.put(shard, replica);
    access.closeWithStore(() -> replicas.remove(shard, replica));
  }

  @Override
  public CompletableFuture<Scan<byte[], byte[]>> read(int shard, byte[] key, Read mode) {
    // Weaker reads stay with the client's member, so that they do not go back in time.
    Replica replica = mode instanceof Read.Linearizable ? replicas.get(shard) : null;
    long beganNanos = scope.nowNanos();
    if (replica == null || !replica.serves(beganNanos)) {
      return clients.read(shard, key, mode);
    }
    DirectRead read = new DirectRead(replica, () -> clients.read(shard, key, mode), beganNanos);
    replica
        .access
        .getInternally(List.of(ShardKeyFormat.lock(key), ShardKeyFormat.value(key)), mode, read)
        .whenComplete(read::ended);
    return read.result;
  }

  /** Shares the replica's arrays, so a caller must copy a value before a codec gets it. */
  private static Scan<byte[], byte[]> page(StoreAccess.Stretch stretch) {
    List<Scan.Item<byte[], byte[]>> items = new ArrayList<>(stretch.found().size());
    for (KeyedRecord found : stretch.found()) {
      items.add(new Scan.Item<>(found.key(), found.record().value(), found.record().version()));
    }
    return new Scan<>(stretch.index(), items);
  }

  /** One read of a replica, with the client as its fallback. */
  private final class DirectRead implements ReadDelayCallback {
    private final CompletableFuture<Scan<byte[], byte[]>> result = new CompletableFuture<>();
    private final AtomicBoolean askedClient = new AtomicBoolean();
    private final Replica replica;
    private final Supplier<CompletableFuture<Scan<byte[], byte[]>>> client;
    private final long beganNanos;

    DirectRead(
        Replica replica,
        Supplier<CompletableFuture<Scan<byte[], byte[]>>> client,
        long beganNanos) {
      this.replica = replica;
      this.client = client;
      this.beganNanos = beganNanos;
    }

    @Override
    public long timeoutNanos() {
      return maxWaitNanos;
    }

    @Override
    public void delayed() {
      // The client then prefers other members, as after a time-out of its own.
      ClientService.of(environment).noteContact(environment.self(), false);
      pauseReplica();
      askClient();
    }

    void ended(StoreAccess.Stretch found, Throwable failure) {
      if (failure == null) {
        FutureCombinators.complete(result, () -> page(found));
        return;
      }
      pauseReplica();
      if (scope.nowNanos() - beganNanos >= timeoutNanos) {
        result.completeExceptionally(failure);
      } else {
        askClient();
      }
    }

    private void pauseReplica() {
      replica.resumeNanos = scope.nowNanos() + PAUSE_NANOS;
    }

    private void askClient() {
      if (askedClient.compareAndSet(false, true)) {
        FutureCombinators.pipe(FutureCombinators.begun(client), result);
      }
    }
  }
}
