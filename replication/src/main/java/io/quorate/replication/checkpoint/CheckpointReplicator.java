package io.quorate.replication.checkpoint;

import io.quorate.core.IndeterminateException;
import io.quorate.core.NodeId;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.lifecycle.Scope;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Pushes each saved checkpoint to enough peers. Owned by the event loop. */
final class CheckpointReplicator {
  private static final Logger log = LoggerFactory.getLogger(CheckpointReplicator.class);
  private static final int PUSH_ATTEMPTS = 3;
  private static final long PUSH_RETRY_NANOS = 500_000_000;

  /** A copy is late after this time, plus that of its bytes at 10 MB/s. */
  private static final long LATE_NANOS = 3_000_000_000L;

  private static final long LATE_NANOS_PER_BYTE = 100;

  private final NodeId self;
  private final Scope loop;
  private final Busy busy;
  private final CheckpointPlacement placement;
  private final CheckpointPeers peers;
  private final CheckpointHolderRoles roles;
  private final CheckpointZonePolicy spread;

  /** The nodes that completed the last save of each job. */
  private final Map<String, List<NodeId>> lastHolders = new TreeMap<>();

  /**
   * The running copy to each peer, and those that follow it. A slow peer skips a checkpoint that
   * has enough copies once a newer one of its job waits.
   */
  private final Map<Line, Deque<Replication>> lines = new LinkedHashMap<>();

  private record Line(NodeId peer, String job) {}

  CheckpointReplicator(
      CheckpointPlacement placement,
      CheckpointPeers peers,
      CheckpointZonePolicy spread,
      Busy busy) {
    this.self = placement.self();
    this.loop = placement.scope();
    this.placement = placement;
    this.peers = peers;
    this.roles = peers.roles();
    this.spread = spread;
    this.busy = busy;
  }

  List<NodeId> lastHolders(String job) {
    return lastHolders.getOrDefault(job, List.of(self));
  }

  /** Completes {@code result} once enough nodes have {@code info}, or {@code maxCopies} nodes. */
  void replicate(
      CheckpointInfo info,
      SaveProgress progress,
      CompletableFuture<CheckpointInfo> result,
      int maxCopies) {
    CheckpointPeerSet keepers = placement.keepers();
    Replication replication = new Replication(info, progress, result, maxCopies);
    // If the holders suffice, an extra copy is no reason to involve a standby.
    boolean suffice = 1 + roles.holdersAmong(keepers.peers()).size() == replication.wanted();
    int pushes = replication.wanted() - (suffice ? 1 : 0);
    for (int i = keepers.followsList() ? pushes : keepers.peers().size(); i > 0; i--) {
      replication.pushNext();
    }
    if (suffice && pushes < keepers.peers().size()) {
      replication.pushNextIfLate();
    }
  }

  /** The copies of one save. */
  private final class Replication {
    private final CheckpointInfo info;
    private final SaveProgress progress;
    private final CompletableFuture<CheckpointInfo> result;
    private final int maxCopies;
    private final CompletableFuture<?> learned = spread.learn();
    private final List<NodeId> holders = new ArrayList<>();

    /** The peers whose push has not ended, including those of {@link #unused}. */
    private final List<NodeId> pending =
        new ArrayList<>(roles.holdersFirst(placement.keepers().peers()));

    private final Deque<NodeId> unused =
        new ArrayDeque<>(
            placement.keepers().followsList() ? spread.inTurn(pending, List.of(self)) : pending);

    Replication(
        CheckpointInfo info,
        SaveProgress progress,
        CompletableFuture<CheckpointInfo> result,
        int maxCopies) {
      this.info = info;
      this.progress = progress;
      this.result = result;
      this.maxCopies = maxCopies;
    }

    /** The number of copies that completes the result. It follows changes of the nodes. */
    int wanted() {
      return Math.min(maxCopies, placement.keepers().copies());
    }

    /** Lets a standby step in for a holder that neither answers nor fails. */
    void pushNextIfLate() {
      long bytes = info.shards().stream().mapToLong(ShardInfo::bytes).sum();
      loop.later(
          LATE_NANOS + bytes * LATE_NANOS_PER_BYTE,
          () -> {
            if (!result.isDone()) {
              pushNext();
            }
          });
    }

    void pushNext() {
      NodeId peer = unused.poll();
      if (peer != null) {
        busy.hold(info.id());
        Line line = new Line(peer, Retention.jobOf(info));
        Deque<Replication> waiting = lines.computeIfAbsent(line, first -> new ArrayDeque<>());
        waiting.stream()
            .skip(1)
            .filter(older -> older.result.isDone())
            .toList()
            .forEach(older -> {
              waiting.remove(older);
              busy.release(older.info.id());
            });
        waiting.add(this);
        if (waiting.size() == 1) {
          begin(line);
        }
      }
    }

    private void begin(Line line) {
      push(line.peer, info, PUSH_ATTEMPTS)
          .whenCompleteAsync(
              (done, failure) -> {
                Deque<Replication> waiting = lines.get(line);
                waiting.remove();
                if (waiting.isEmpty()) {
                  lines.remove(line);
                } else {
                  waiting.element().begin(line);
                }
                pushed(line.peer, failure);
              },
              loop);
    }

    private void pushed(NodeId peer, Throwable failure) {
      busy.release(info.id());
      pending.remove(peer);
      if (failure == null) {
        holders.add(peer);
        progress.copied(peer, 1 + holders.size());
      } else {
        log.warn(
            "checkpoint not copied id={} peer={} reason={}",
            info.id(),
            peer,
            FailureInspector.reason(failure));
      }
      if (spread.isElsewhere(holders)) {
        decide(info, wanted(), holders, pending, result);
      } else {
        learned.whenComplete(
            (zones, neverFails) -> decide(info, wanted(), holders, pending, result));
      }
      if (!result.isDone() && (failure != null || pending.size() == unused.size())) {
        pushNext();
      }
    }
  }

  /** Completes {@code result} unless a pending copy may still change it. */
  private void decide(
      CheckpointInfo info,
      int wanted,
      List<NodeId> holders,
      List<NodeId> pending,
      CompletableFuture<CheckpointInfo> result) {
    int copies = 1 + holders.size();
    boolean isSpread =
        spread.isElsewhere(holders) || !spread.isElsewhere(pending) && !spread.isRequired();
    if (copies >= wanted && isSpread) {
      if (!result.isDone()) {
        lastHolders.put(
            Retention.jobOf(info), Stream.concat(Stream.of(self), holders.stream()).toList());
      }
      result.complete(info);
    } else if (pending.isEmpty()) {
      String lack = copies < wanted ? wanted + " wanted" : "all of them in one zone";
      result.completeExceptionally(
          new IndeterminateException(
              "checkpoint " + info.id() + " is on " + copies + " nodes, " + lack));
    }
  }

  /** Copies to a peer. A repetition is harmless, since an intact copy is not sent again. */
  private CompletableFuture<Void> push(NodeId peer, CheckpointInfo info, int attempts) {
    CompletableFuture<Void> result = new CompletableFuture<>();
    peers
        .push(peer, info)
        .thenCompose(pushed ->
            placement.keepers().followsList()
                ? peers.copyPin(peer, info.id())
                : CompletableFuture.completedFuture(null))
        .whenCompleteAsync(
            (pushed, failure) -> {
              if (failure == null) {
                result.complete(null);
              } else if (attempts == 1 || loop.isClosed()) {
                result.completeExceptionally(failure);
              } else {
                loop.schedule(
                    PUSH_RETRY_NANOS,
                    () ->
                        push(peer, info, attempts - 1)
                            .whenComplete((again, e) -> {
                              if (e == null) {
                                result.complete(null);
                              } else {
                                result.completeExceptionally(e);
                              }
                            }));
              }
            },
            loop);
    return result;
  }
}
