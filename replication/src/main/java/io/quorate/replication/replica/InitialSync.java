package io.quorate.replication.replica;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.lifecycle.Scope;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Compares a replica with every other member once after its start, so that it has their data.
 *
 * <p>Unreachable members delay this for only a few seconds: the first node of a new cluster is
 * alone, and so is the last one of a cluster that has lost the others. A slow member is awaited.
 * Owned by the table's event loop.
 */
public final class InitialSync {
  private static final Logger log = LoggerFactory.getLogger(InitialSync.class);
  private static final long RETRY_NANOS = 200_000_000;

  /** The time that an unreachable member has to start. */
  private static final long SILENCE_NANOS = 5_000_000_000L;

  /** Time limit for members that answer but cannot be compared. */
  private static final long PROBLEM_NANOS = 30_000_000_000L;

  /** Comparisons with one member after which unavailable values are no longer awaited. */
  private static final int ATTEMPTS = 5;

  private final Environment environment;
  private final Scope scope;
  private final Repair repair;
  private final Map<NodeId, Peer> peers = new TreeMap<>();
  private final List<Waiter> waiting = new ArrayList<>();
  private boolean synced;

  /** A caller that has waited since {@code sinceNanos}. */
  private record Waiter(CompletableFuture<Void> ready, long sinceNanos) {}

  /** The state of one other member. */
  private static final class Peer {
    /** The time since which the member has given the same answer, or none. */
    long sinceNanos;

    boolean asking;
    long askedNanos;

    /** The start of the last completed request. */
    long heardNanos;

    int attempts;
    boolean synced;
    Repair.Contact contact = Repair.Contact.SLOW;
    String problem = "";

    Peer(long nowNanos) {
      sinceNanos = nowNanos;
      heardNanos = nowNanos;
    }

    void contact(Repair.Contact now, long nowNanos) {
      if (now != contact && (answers(now) || answers(contact))) {
        sinceNanos = nowNanos;
      }
      // A member that was unreachable stays so until it answers, even if a new connection is
      // pending.
      if (now != Repair.Contact.SLOW || contact != Repair.Contact.SILENT || !isOverdue(nowNanos)) {
        contact = now;
      }
    }

    boolean isOverdue(long nowNanos) {
      return nowNanos - sinceNanos >= SILENCE_NANOS;
    }

    private static boolean answers(Repair.Contact contact) {
      return contact != Repair.Contact.SILENT && contact != Repair.Contact.SLOW;
    }
  }

  /** Starts the comparisons. */
  public InitialSync(Environment environment, EventLoop loop, Repair repair) {
    this.environment = environment;
    this.scope = new Scope(loop, environment.clock(), "the initial sync");
    this.repair = repair;
    scope.execute(this::round);
  }

  /**
   * Completes {@code ready} once this replica has the data of all reachable members; fails it with
   * {@link RefusedException} if a member answers but cannot be compared.
   */
  public void await(CompletableFuture<Void> ready) {
    waiting.add(new Waiter(ready, nowNanos()));
    tell();
  }

  private long nowNanos() {
    return scope.nowNanos();
  }

  /** Resets the state of all members after the list of members has changed. */
  public void topologyChanged() {
    peers.values().removeIf(peer -> !peer.synced);
  }

  /** Begins again, for a node that has become a member. */
  public void restart() {
    peers.clear();
    if (synced) {
      synced = false;
      scope.execute(this::round);
    }
  }

  private List<NodeId> missing() {
    return repair.others().stream()
        .filter(other -> !peers.computeIfAbsent(other, id -> new Peer(nowNanos())).synced)
        .toList();
  }

  private void round() {
    if (scope.isClosed() || synced) {
      return;
    }
    List<NodeId> missing = missing();
    if (missing.isEmpty()) {
      synced = true;
    } else {
      missing.forEach(this::ask);
      scope.later(RETRY_NANOS, this::round);
    }
    tell();
  }

  private void ask(NodeId id) {
    Peer peer = peers.get(id);
    if (peer.asking) {
      return;
    }
    peer.asking = true;
    peer.askedNanos = nowNanos();
    repair
        .contact(id)
        .thenCompose(contact -> {
          peer.contact(contact, nowNanos());
          return contact == Repair.Contact.COMPARABLE
              ? compare(id, peer).thenApply(left -> left == 0 || ++peer.attempts == ATTEMPTS)
              : CompletableFuture.completedFuture(false);
        })
        .whenComplete((done, failure) -> {
          peer.asking = false;
          peer.heardNanos = peer.askedNanos;
          if (failure != null) {
            peer.problem = String.valueOf(FailureInspector.cause(failure).getMessage());
          } else if (done) {
            peer.synced = true;
            scope.execute(this::tellIfSynced);
          }
        });
  }

  /** A member with a full disk fails a mutual comparison, but can still give its data. */
  private CompletableFuture<Integer> compare(NodeId id, Peer peer) {
    return peer.problem.isEmpty() ? repair.compareWith(id) : repair.fetchFrom(id);
  }

  private void tellIfSynced() {
    if (!synced && missing().isEmpty()) {
      round();
    }
  }

  private void tell() {
    for (Waiter waiter : List.copyOf(waiting)) {
      if (waiter.ready.isDone() || tell(waiter)) {
        waiting.remove(waiter);
      }
    }
  }

  /** Completes the future unless there is a reason to wait. */
  private boolean tell(Waiter waiter) {
    // Later members have been compared by the nodes that were present.
    List<NodeId> missing = synced ? List.of() : missing();
    Map<NodeId, String> problems = new TreeMap<>();
    for (NodeId id : missing) {
      Peer peer = peers.get(id);
      if (isWaitedFor(peer, waiter)) {
        return false;
      }
      if (peer.contact == Repair.Contact.COMPARABLE) {
        problems.put(id, peer.problem);
      } else if (peer.contact == Repair.Contact.ELSEWHERE && !repair.hadData()) {
        problems.put(id, "it has other members; call changeMembersEverywhere on one of them");
      }
    }
    if (!problems.isEmpty()) {
      waiter.ready.completeExceptionally(
          new RefusedException("this node has not synced with other members: " + problems));
      return true;
    }
    if (!missing.isEmpty()) {
      log.warn("ready without unreachable members self={} missing={}", environment.self(), missing);
    }
    waiter.ready.complete(null);
    return true;
  }

  private boolean isWaitedFor(Peer peer, Waiter waiter) {
    long waitedNanos = nowNanos() - peer.sinceNanos;
    if (!Peer.answers(peer.contact)) {
      return peer.contact == Repair.Contact.SLOW || !peer.isOverdue(nowNanos());
    }
    boolean isElsewhere = peer.contact == Repair.Contact.ELSEWHERE;
    return peer.heardNanos - waiter.sinceNanos < 0
        || !isElsewhere && peer.asking
        || waitedNanos < (isElsewhere && repair.hadData() ? SILENCE_NANOS : PROBLEM_NANOS);
  }

  /** Stops the comparisons. */
  public void close() {
    scope.close();
  }
}
