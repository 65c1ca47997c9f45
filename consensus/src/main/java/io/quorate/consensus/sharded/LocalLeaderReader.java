package io.quorate.consensus.sharded;

import io.quorate.consensus.raft.RaftOptions;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.raft.Role;
import io.quorate.consensus.raft.client.ClientService;
import io.quorate.consensus.store.Scan;
import io.quorate.consensus.store.access.LocalAccess;
import io.quorate.consensus.store.access.StoreAccess;
import io.quorate.consensus.store.state.KeyedRecord;
import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.RefusedException;
import io.quorate.core.callback.FailureInspector;
import io.quorate.core.callback.FutureCombinators;
import io.quorate.core.callback.Scope;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;

/**
 * Reads keys directly from the replicas that lead on this node, without a request of the shard's
 * client. Thread-safe.
 *
 * <p>The role of a replica only selects this path. A majority confirms each read as usual, so a
 * deposed or removed replica returns no stale value. A direct read is a single attempt: after a
 * failure, the shard's client continues until the deadline.
 */
final class LocalLeaderReader implements ShardAccess.KeyReader {
  /** The patience of an attempt, as in the client of a group. */
  private static final int ELECTION_TIMEOUTS_PER_ATTEMPT = 4;

  /** The time without direct reads of a replica after a failure. */
  private static final long PAUSE_NANOS = 30_000_000_000L;

  private final Environment environment;
  private final Scope scope;
  private final RaftOptions options;
  private final ShardAccess.KeyReader clients;
  private final Duration patience;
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
    this.options = options;
    this.clients = clients;
    this.patience = options.electionTimeout().multipliedBy(ELECTION_TIMEOUTS_PER_ATTEMPT);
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
    return replica
        .access
        .getInternally(List.of(ShardKeyFormat.lock(key), ShardKeyFormat.value(key)), mode, patience)
        .thenApply(LocalLeaderReader::page)
        .exceptionallyCompose(
            failure -> {
              long spentNanos = scope.nowNanos() - beganNanos;
              avoid(replica, spentNanos);
              return byDeadline(
                  clients.read(shard, key, mode), spentNanos, whyNoAnswer(replica, failure));
            });
  }

  /** Copies the values, since a user's codec may keep or change the array. */
  private static Scan<byte[], byte[]> page(StoreAccess.Stretch stretch) {
    List<Scan.Item<byte[], byte[]>> items = new ArrayList<>(stretch.found().size());
    for (KeyedRecord found : stretch.found()) {
      items.add(
          new Scan.Item<>(found.key(), found.record().value().clone(), found.record().version()));
    }
    return new Scan<>(stretch.index(), items);
  }

  /** Pauses the direct reads. After a time-out, the clients also prefer other members. */
  private void avoid(Replica replica, long spentNanos) {
    replica.resumeNanos = scope.nowNanos() + PAUSE_NANOS;
    if (spentNanos >= patience.toNanos()) {
      ClientService.of(environment).noteContact(environment.self(), false);
    }
  }

  private String whyNoAnswer(Replica replica, Throwable failure) {
    return "no answer within "
        + options.operationTimeout()
        + ": no member of group "
        + replica.access.node().group()
        + " accepts requests; the failure on this node was: "
        + FailureInspector.reason(failure);
  }

  /** Refuses {@code retry} with {@code reason} when the time for the whole read has passed. */
  private <T> CompletableFuture<T> byDeadline(
      CompletableFuture<T> retry, long spentNanos, String reason) {
    CompletableFuture<T> result = new CompletableFuture<>();
    EventLoop.Timer deadline =
        scope.schedule(
            Math.max(0, options.operationTimeout().toNanos() - spentNanos),
            () -> result.completeExceptionally(new RefusedException(reason)));
    FutureCombinators.pipe(retry.whenComplete((page, failure) -> deadline.cancel()), result);
    return result;
  }
}
