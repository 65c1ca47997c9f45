package io.quorate.consensus.cluster;

import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.RaftStatus;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.Registration;
import io.quorate.core.callback.NoServiceException;
import io.quorate.core.callback.Scope;
import io.quorate.core.identity.Identity;
import io.quorate.core.transport.Address;
import io.quorate.core.transport.Endpoint;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Request;
import java.time.Duration;
import java.util.List;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Calls founders that are not connected, so that a founder with an empty disk learns of its cluster
 * before it may begin another. The handshake carries the id; requests and answers are empty. Voters
 * make these calls, and learners while they have no leader. Owned by the scope.
 */
final class FounderCalls implements Handler {
  private static final String SERVICE = "quorate.founders";

  /** Well below the time for which a new founder listens. */
  private static final long ROUND_NANOS = 400_000_000L;

  private static final Duration TIMEOUT = Duration.ofSeconds(5);

  private final Environment environment;
  private final Identity identity;
  private final Scope scope;
  private final RaftNode<?, ?, ?> group;
  private final SortedSet<NodeId> founders;
  private final List<Address> addresses;
  private final Endpoint endpoint;

  /** The nodes that have answered on a connection that is still open. */
  private final SortedSet<NodeId> reached = new TreeSet<>();

  private final SortedSet<NodeId> calling = new TreeSet<>();

  private FounderCalls(ClusterContext context, Founding.Start start) {
    this.environment = context.environment();
    this.identity = context.identity();
    this.scope = context.scope();
    this.group = context.coordination().node();
    this.founders = start.founders();
    this.addresses = start.addresses();
    this.endpoint =
        environment.transport().open(SERVICE, environment.eventLoop(Cluster.LOOP), this);
    reached.add(environment.self());
    scope.every(ROUND_NANOS, this::round);
  }

  /** Starts the calls, unless another cluster object on this environment makes them. */
  static Registration start(ClusterContext context, Founding.Start start) {
    AtomicBoolean running = context.environment().shared(Running.class, Running::new).flag;
    if (!running.compareAndSet(false, true)) {
      return () -> {};
    }
    FounderCalls calls = new FounderCalls(context, start);
    return () -> {
      calls.endpoint.close();
      running.set(false);
    };
  }

  private static final class Running {
    final AtomicBoolean flag = new AtomicBoolean();
  }

  private void round() {
    if (reached.containsAll(founders) || identity.id().isEmpty()) {
      return;
    }
    RaftStatus status = group.status();
    if (status.leader().isEmpty() || status.configuration().voters().contains(environment.self())) {
      founders.stream().filter(status.configuration().members()::contains).forEach(this::call);
      // A visit does not wait for the back-off of a link, which takes seconds.
      for (Address address : addresses) {
        scope.then(environment.transport().meet(address), (met, never) -> met.forEach(this::call));
      }
    }
  }

  private void call(NodeId node) {
    if (!reached.contains(node) && calling.add(node)) {
      scope.then(
          endpoint.request(node, new byte[0], TIMEOUT),
          (answer, failure) -> {
            calling.remove(node);
            // Nodes of 4aa5a810 and earlier refuse the request.
            if (failure == null || failure instanceof NoServiceException) {
              reached.add(node);
            }
          });
    }
  }

  @Override
  public void onRequest(Request request) {
    request.respond(new byte[0]);
  }

  @Override
  public void onDisconnected(NodeId peer) {
    scope.execute(() -> reached.remove(peer));
  }
}
