package io.quorate.consensus.cluster;

import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.admin.Report;
import io.quorate.core.codec.Codec;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.status.ComponentDetail;
import io.quorate.core.status.ComponentKinds;
import io.quorate.core.status.StatusReportCodec;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;

/**
 * Checks that a node can serve requests, with a linearizable read of the coordination group. Only
 * probes begin a read, so a cluster without probes stays idle. Owned by the scope, unless stated
 * otherwise.
 */
final class ReadMonitor {
  private static final byte[] KEY = Codec.STRING.encode("cluster/id");
  private static final long SECOND_NANOS = 1_000_000_000L;

  /** A probe relies on a read of this age, instead of waiting for a new one. */
  private static final long RECENT_NANOS = 12 * SECOND_NANOS;

  private static final long MAX_WAIT_NANOS = 9 * SECOND_NANOS;
  private static final Duration PEER_TIMEOUT = Duration.ofSeconds(3);
  private static final int WITNESSES = 3;

  private final ClusterContext context;
  private final Scope scope;
  private final BooleanSupplier isMember;

  /** The time for which reads may fail. */
  private final LongSupplier limitNanos;

  /** The attempts since the last success; null if there are none. Also read by other threads. */
  private volatile Attempts attempts;

  private long succeededNanos;
  private int turn;

  private final class Attempts {
    final long beganNanos = scope.nowNanos();

    /** Completes after a success, or with the verdict that this node fails alone. */
    final CompletableFuture<Void> decided = new CompletableFuture<>();

    volatile Optional<String> failure = Optional.empty();
  }

  ReadMonitor(ClusterContext context, BooleanSupplier isMember, LongSupplier limitNanos) {
    this.context = context;
    this.scope = context.scope();
    this.isMember = isMember;
    this.limitNanos = limitNanos;
    this.succeededNanos = scope.nowNanos() - RECENT_NANOS;
  }

  /** Any thread. */
  ComponentDetail.Reads state() {
    Attempts open = attempts;
    return open == null
        ? ComponentDetail.Reads.ANSWERED
        : new ComponentDetail.Reads(true, open.failure);
  }

  /**
   * Any thread: begins a read unless one is recent, and completes when {@link #state} is current.
   */
  CompletableFuture<?> tryRead(boolean forPeer) {
    return scope.call(() -> begin(forPeer)).exceptionally(closed -> null);
  }

  private CompletableFuture<Void> begin(boolean forPeer) {
    long ageNanos = scope.nowNanos() - succeededNanos;
    if (attempts != null || ageNanos < SECOND_NANOS || !isMember.getAsBoolean()) {
      return CompletableFuture.allOf();
    }
    Attempts begun = new Attempts();
    attempts = begun;
    read(begun);
    scope.later(SECOND_NANOS, () -> judge(begun));
    if (!forPeer
        && (ageNanos < RECENT_NANOS || context.coordination().node().status().leader().isEmpty())) {
      return CompletableFuture.allOf();
    }
    EventLoop.Timer limit =
        scope.schedule(forPeer ? SECOND_NANOS : MAX_WAIT_NANOS, () -> begun.decided.complete(null));
    return begun.decided.thenRun(limit::cancel);
  }

  private void read(Attempts open) {
    scope.then(
        FutureCombinators.begun(() -> context.coordination().all().get(KEY)),
        (found, failure) -> {
          if (failure == null) {
            succeededNanos = scope.nowNanos();
          }
          if (failure == null || !isMember.getAsBoolean()) {
            attempts = null;
            open.decided.complete(null);
          } else {
            scope.later(SECOND_NANOS / 2, () -> read(open));
          }
        });
  }

  /** A problem that all nodes share, such as overload, must not take them all out of service. */
  private void judge(Attempts open) {
    if (attempts != open) {
      return;
    }
    boolean overdue = scope.nowNanos() - open.beganNanos >= limitNanos.getAsLong();
    scope.then(
        overdue ? servingPeer() : CompletableFuture.completedFuture(Optional.<NodeId>empty()),
        (peer, never) -> {
          peer.ifPresent(serving -> {
            open.failure =
                Optional.of(
                    "reads fail on this node while "
                        + serving
                        + " serves; check its disk and its links");
            open.decided.complete(null);
          });
          if (peer.isEmpty()) {
            scope.later(SECOND_NANOS, () -> judge(open));
          }
        });
  }

  private CompletableFuture<Optional<NodeId>> servingPeer() {
    List<NodeId> others = new ArrayList<>(context.bootstrap().members());
    others.remove(context.environment().self());
    Collections.rotate(others, turn++ * WITNESSES);
    CompletableFuture<Optional<NodeId>> first = new CompletableFuture<>();
    Report request = Report.of("kind", ComponentKinds.CLUSTER.kind()).with("read", true);
    scope.then(
        FutureCombinators.each(
            others.stream().limit(WITNESSES).toList(),
            peer ->
                context
                    .admin()
                    .ask(peer, "report", request, PEER_TIMEOUT)
                    .thenAccept(report -> {
                      if (serves(report)) {
                        first.complete(Optional.of(peer));
                      }
                    })
                    .exceptionally(unreachable -> null)),
        (asked, never) -> first.complete(Optional.empty()));
    return first;
  }

  private static boolean serves(Report node) {
    return StatusReportCodec.node(node.toMap())
        .membership()
        .filter(
            its -> its.standing() == ComponentDetail.Standing.MEMBER && !its.reads().unanswered())
        .isPresent();
  }
}
