package io.quorate.core.admin;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.identity.ClusterId;
import io.quorate.core.identity.Identity;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.remote.PeerService;
import io.quorate.core.remote.Protocol;
import io.quorate.core.remote.Responder;
import io.quorate.core.remote.Result;
import io.quorate.core.remote.WireFormat;
import io.quorate.core.status.ReportedComponent;
import io.quorate.core.status.StatusReportCodec;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Agrees on the cluster id for components that were opened without a {@code Cluster}. A node
 * without an id adopts the id of the other members of its components. The member with the first
 * name generates a random id once all other members have answered that they have none. Requests and
 * answers hold the sender's {@link ClusterId}, or nothing. Owned by the scope.
 *
 * <p>Such ids exclude each other only if nodes of the same name generated them, since one system
 * may have components without a common member. The simulator does not run this negotiation.
 */
final class ClusterIdNegotiator {
  private static final Logger log = LoggerFactory.getLogger(Identity.class);
  private static final String SERVICE = "quorate.identity";
  private static final long FIRST_PAUSE_NANOS = 20_000_000L;
  private static final long MAX_PAUSE_NANOS = 60_000_000_000L;

  /** The number of members that a node asks if it does not generate the id itself. */
  private static final int FEW = 3;

  private final Environment environment;
  private final Identity identity;
  private final Scope scope;
  private final ComponentRegistry components;
  private final PeerService<Optional<ClusterId>, Optional<ClusterId>> peers;

  private EventLoop.Timer next = () -> {};
  private long pauseNanos;
  private boolean looking;
  private boolean draws;

  ClusterIdNegotiator(
      Environment environment, EventLoop loop, ComponentRegistry components, Identity identity) {
    this.environment = environment;
    this.identity = identity;
    this.scope = new Scope(loop, environment.clock(), "identity");
    this.components = components;
    WireFormat<Optional<ClusterId>> format = WireFormat.of(ClusterId.CODEC).orEmpty();
    this.peers =
        PeerService.open(
            environment,
            SERVICE,
            loop,
            Protocol.control(format, format, Duration.ofSeconds(2)),
            Responder.immediate(this::answer));
  }

  /** Any thread: asks the members soon, since they or their ids may have changed. */
  void lookSoon() {
    scope.execute(() -> lookAfter(FIRST_PAUSE_NANOS));
  }

  private void lookAfter(long nanos) {
    next.cancel();
    pauseNanos = nanos;
    if (identity.isWanted() && !looking) {
      next = scope.later(nanos, this::look);
    }
  }

  private void look() {
    looking = true;
    scope.then(
        components.report().thenCompose(this::ask),
        (done, failure) -> {
          looking = false;
          if (failure != null) {
            log.debug(
                "id of the cluster not found yet reason={}", FailureInspector.reason(failure));
          }
          lookAfter(Math.min(MAX_PAUSE_NANOS, 2 * pauseNanos));
        });
  }

  private CompletableFuture<Void> ask(Report node) {
    SortedSet<NodeId> members = new TreeSet<>();
    for (ReportedComponent part : StatusReportCodec.node(node.toMap()).parts()) {
      part.status().members().forEach(name -> members.add(NodeId.of(name)));
    }
    if (!members.remove(environment.self()) || members.isEmpty()) {
      return CompletableFuture.completedFuture(null);
    }
    draws = environment.self().compareTo(members.first()) < 0;
    List<NodeId> asked = members.stream().limit(draws ? members.size() : FEW).toList();
    return FutureCombinators.values(
            asked.stream().map(member -> peers.ask(member, identity.id())).toList())
        .thenApply(this::choose)
        .thenCompose(id -> id.map(it -> keep(it, asked)).orElse(CompletableFuture.allOf()));
  }

  private Optional<ClusterId> choose(List<Result<Optional<ClusterId>>> results) {
    List<ClusterId> ids =
        results.stream().flatMap(result -> result.answer().flatMap(id -> id).stream()).toList();
    boolean complete = results.stream().allMatch(result -> result instanceof Result.Answered);
    if (ids.isEmpty() && complete && draws) {
      return Optional.of(ClusterId.draw(environment, environment.self().value(), 0));
    }
    return ids.stream().findFirst().filter(id -> ids.stream().noneMatch(id::excludes));
  }

  /** The id is stored before any peer sees it, so that a crash cannot lead to a second one. */
  private CompletableFuture<Void> keep(ClusterId id, List<NodeId> members) {
    return scope
        .blocking(
            environment.blockingExecutor("identity"),
            () -> {
              if (identity.isWanted()) {
                identity.store(id);
                identity.adopt(id);
              }
              return id;
            })
        .thenRun(() -> members.forEach(member -> peers.ask(member, identity.id())));
  }

  private Optional<ClusterId> answer(NodeId from, Optional<ClusterId> its) {
    if (its.isPresent() || draws && environment.self().compareTo(from) < 0) {
      lookAfter(FIRST_PAUSE_NANOS);
    }
    return identity.id();
  }
}
