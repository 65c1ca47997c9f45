package io.quorate.consensus.store.access;

import io.quorate.core.Clock;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.remote.PeerChannel;
import io.quorate.core.remote.RequestTimeouts;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/**
 * Tracks this process's long-polling requests for turns and changes, which members answer only when
 * an event occurs. A missing answer does not show whether a member hangs, so each member with such
 * requests is probed. Thread-safe.
 *
 * <p>Beyond {@link #MAX_PER_MEMBER} waiting requests to one member, watchers poll once a second.
 */
public final class LongPollMonitor {
  /** Half of the requests that a transport allows in flight to one node by default. */
  public static final int MAX_PER_MEMBER = 8_192;

  private static final long PROBE_NANOS = 2_000_000_000L;
  private static final Duration MIN_TIMEOUT = Duration.ofSeconds(2);

  /** Names no store, so every member that runs refuses it at once. */
  private static final byte[] PROBE = StoreService.header(StoreService.LOG, 0).toByteArray();

  private final PeerChannel channel;
  private final Scope scope;
  private final RequestTimeouts timeouts;

  /** The pending requests by member. A member is probed while it has an entry. */
  private final Map<NodeId, Set<CompletableFuture<byte[]>>> pending = new TreeMap<>();

  LongPollMonitor(PeerChannel channel, Scope scope, Clock clock) {
    this.channel = channel;
    this.scope = scope;
    this.timeouts = new RequestTimeouts(clock, MIN_TIMEOUT);
  }

  /** Returns whether more requests to {@code member} would crowd out commands and reads. */
  public synchronized boolean isCrowded(NodeId member) {
    return pending.getOrDefault(member, Set.of()).size() >= MAX_PER_MEMBER;
  }

  /** Sends a request that has no effect on the store; it is refused if {@code member} hangs. */
  public CompletableFuture<byte[]> request(NodeId member, byte[] payload, Duration timeout) {
    CompletableFuture<byte[]> answer = monitor(member);
    CompletableFuture<byte[]> request = channel.request(member, payload, timeout);
    FutureCombinators.pipe(request, answer);
    answer.whenComplete((bytes, error) -> request.cancel(false));
    return answer;
  }

  /** Returns a future that fails if {@code node} hangs. Complete it to end the probes. */
  CompletableFuture<byte[]> monitor(NodeId node) {
    CompletableFuture<byte[]> hung = new CompletableFuture<>();
    if (add(node, hung)) {
      probeLater(node);
    }
    hung.whenComplete((bytes, error) -> remove(node, hung));
    return hung;
  }

  /** Returns true if {@code member} is not being probed yet. */
  private synchronized boolean add(NodeId member, CompletableFuture<byte[]> answer) {
    boolean first = !pending.containsKey(member);
    pending.computeIfAbsent(member, unknown -> new LinkedHashSet<>()).add(answer);
    return first;
  }

  private synchronized void remove(NodeId member, CompletableFuture<byte[]> answer) {
    pending.get(member).remove(answer);
  }

  /** Returns true if {@code member} has no requests, and ends its probes. */
  private synchronized boolean removeIfIdle(NodeId member) {
    return pending.get(member).isEmpty() && pending.remove(member) != null;
  }

  private synchronized List<CompletableFuture<byte[]>> requestsTo(NodeId member) {
    return List.copyOf(pending.get(member));
  }

  private void probeLater(NodeId member) {
    scope.finishAfter(PROBE_NANOS, () -> probe(member));
  }

  private void probe(NodeId member) {
    if (removeIfIdle(member)) {
      // Callers come and go, so only the measurements of slow ones are kept.
      if (timeouts.timeoutNanos(member) == MIN_TIMEOUT.toNanos()) {
        timeouts.remove(member);
      }
      return;
    }
    long sentNanos = scope.nowNanos();
    long timeoutNanos = timeouts.timeoutNanos(member);
    timeouts
        .ask(member, timeout -> channel.request(member, PROBE, timeout))
        .whenComplete((bytes, error) -> {
          // A member that runs refuses the probe at once, so only a late failure means a hang.
          if (error != null && scope.nowNanos() - sentNanos >= timeoutNanos) {
            Throwable cause = FailureInspector.cause(error);
            RefusedException refused = new RefusedException(cause.getMessage(), cause);
            requestsTo(member).forEach(answer -> answer.completeExceptionally(refused));
          }
          probeLater(member);
        });
  }
}
