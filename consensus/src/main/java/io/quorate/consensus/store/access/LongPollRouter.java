package io.quorate.consensus.store.access;

import io.quorate.consensus.raft.RaftStoppedException;
import io.quorate.consensus.raft.client.ClientService;
import io.quorate.consensus.raft.client.MemberRouter;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.future.FailureInspector;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * Routes the long-polling requests (watches, and turns for locks) of a process outside a store's
 * group. Requests go to one member until it refuses, and then to the next member that the {@link
 * MemberRouter} names. Thread-safe.
 */
final class LongPollRouter {
  private record Call(byte[] payload, Duration timeout, Consumer<NodeId> answered) {}

  private final StoreService service;
  private final ClientService clients;
  private final MemberRouter router;

  private NodeId host;
  private final Set<CompletableFuture<byte[]>> pending = new LinkedHashSet<>();
  private boolean closed;

  LongPollRouter(MemberRouter router) {
    this.service = StoreService.of(router.environment());
    this.clients = ClientService.of(router.environment());
    this.router = router;
    this.host = router.anyMember();
  }

  long group() {
    return router.groupId();
  }

  /** Sends a request; tries each member once while they refuse. */
  CompletableFuture<byte[]> request(byte[] payload, Duration timeout) {
    return request(new Call(payload, timeout, host -> {}));
  }

  /**
   * Sends a request for changes. The client learns the present members from the one that answers.
   */
  CompletableFuture<byte[]> watch(byte[] payload, Duration timeout) {
    return request(new Call(payload, timeout, host -> clients.heard(group(), host)));
  }

  private CompletableFuture<byte[]> request(Call call) {
    CompletableFuture<byte[]> answer = new CompletableFuture<>();
    int attempts;
    synchronized (this) {
      if (closed) {
        return CompletableFuture.failedFuture(stopped());
      }
      pending.add(answer);
      attempts = router.members().size();
    }
    request(call, attempts, answer);
    return answer;
  }

  private static RaftStoppedException stopped() {
    return new RaftStoppedException("the store's client is closed", null);
  }

  private void request(Call call, int attempts, CompletableFuture<byte[]> answer) {
    NodeId host = host();
    CompletableFuture<byte[]> request =
        call.timeout().compareTo(StoreService.AT_ONCE) > 0
            ? service.longRequests().request(host, call.payload(), call.timeout())
            : service.channel().request(host, call.payload(), call.timeout());
    request.whenComplete((bytes, error) -> {
      if (error == null) {
        call.answered().accept(host);
        answer.complete(bytes);
        return;
      }
      if (answer.isDone()) {
        return;
      }
      leave(host);
      Throwable cause = FailureInspector.cause(error);
      if (cause instanceof RefusedException && attempts > 1) {
        request(call, attempts - 1, answer);
      } else {
        answer.completeExceptionally(cause);
      }
    });
    answer.whenComplete((bytes, error) -> {
      // Even after close, since the member would otherwise keep the caller in its queue.
      request.cancel(false);
      ended(answer);
    });
  }

  private synchronized void ended(CompletableFuture<byte[]> answer) {
    pending.remove(answer);
  }

  /** Fails all present and later requests. */
  void close() {
    List<CompletableFuture<byte[]>> open;
    synchronized (this) {
      closed = true;
      open = List.copyOf(pending);
    }
    open.forEach(answer -> answer.completeExceptionally(stopped()));
  }

  /** Returns whether too many requests wait at the present member for another one to wait. */
  boolean isCrowded() {
    return service.longRequests().isCrowded(host());
  }

  synchronized NodeId host() {
    return host;
  }

  /** Continues with the next member, if {@code left} is still the present one. */
  synchronized void leave(NodeId left) {
    if (left.equals(host)) {
      host = router.memberAfter(left);
    }
  }
}
