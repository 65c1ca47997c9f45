package io.quorate.consensus.cluster;

import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.RaftStatus;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.Registration;
import io.quorate.core.identity.Identity;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.remote.PeerService;
import io.quorate.core.remote.Protocol;
import io.quorate.core.remote.Responder;
import io.quorate.core.remote.Result;
import io.quorate.core.remote.WireFormat;
import io.quorate.core.transport.Address;
import java.time.Duration;
import java.util.List;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Probes the initial members that are not connected, so that an initial member with an empty disk
 * learns of its cluster before it may bootstrap another. The handshake carries the cluster id;
 * requests and answers are empty. Voters always probe, and learners probe while they have no
 * leader. Owned by the scope.
 */
final class InitialMemberProber implements Responder<byte[], byte[]> {
  private static final String SERVICE = "quorate.founders";

  /** Well below the time for which a new initial member listens. */
  private static final long ROUND_NANOS = 400_000_000L;

  private static final Duration TIMEOUT = Duration.ofSeconds(5);

  private final Environment environment;
  private final Identity identity;
  private final Scope scope;
  private final RaftNode<?, ?, ?> group;
  private final SortedSet<NodeId> initialMembers;
  private final List<Address> addresses;
  private final PeerService<byte[], byte[]> peers;

  /** The nodes that have answered on a connection that is still open. */
  private final SortedSet<NodeId> reached = new TreeSet<>();

  private final SortedSet<NodeId> calling = new TreeSet<>();

  private InitialMemberProber(ClusterContext context, GroupBootstrap.Start start) {
    this.environment = context.environment();
    this.identity = context.identity();
    this.scope = context.scope();
    this.group = context.coordination().node();
    this.initialMembers = start.initialMembers();
    this.addresses = start.addresses();
    Protocol<byte[], byte[]> protocol =
        Protocol.control(WireFormat.BYTES, WireFormat.BYTES, TIMEOUT);
    this.peers =
        PeerService.open(environment, SERVICE, environment.eventLoop(Cluster.LOOP), protocol, this);
    reached.add(environment.self());
    scope.every(ROUND_NANOS, this::round);
  }

  /** Starts the calls, unless another cluster object on this environment makes them. */
  static Registration start(ClusterContext context, GroupBootstrap.Start start) {
    AtomicBoolean running = context.environment().shared(Running.class, Running::new).flag;
    if (!running.compareAndSet(false, true)) {
      return () -> {};
    }
    InitialMemberProber calls = new InitialMemberProber(context, start);
    return () -> {
      calls.peers.close();
      running.set(false);
    };
  }

  private static final class Running {
    final AtomicBoolean flag = new AtomicBoolean();
  }

  private void round() {
    if (reached.containsAll(initialMembers) || identity.id().isEmpty()) {
      return;
    }
    RaftStatus status = group.status();
    if (status.leader().isEmpty() || status.configuration().voters().contains(environment.self())) {
      initialMembers.stream()
          .filter(status.configuration().members()::contains)
          .forEach(this::call);
      // A visit does not wait for the back-off of a link, which takes seconds.
      for (Address address : addresses) {
        scope.then(environment.transport().meet(address), (met, never) -> met.forEach(this::call));
      }
    }
  }

  private void call(NodeId node) {
    if (!reached.contains(node) && calling.add(node)) {
      scope.then(
          peers.ask(node, new byte[0], TIMEOUT),
          (result, never) -> {
            calling.remove(node);
            // A node without the service has seen the handshake too.
            if (result instanceof Result.Answered || result instanceof Result.NotOpen) {
              reached.add(node);
            }
          });
    }
  }

  @Override
  public CompletableFuture<byte[]> answer(NodeId from, byte[] request) {
    return CompletableFuture.completedFuture(new byte[0]);
  }

  @Override
  public void onDisconnected(NodeId peer) {
    scope.execute(() -> reached.remove(peer));
  }
}
