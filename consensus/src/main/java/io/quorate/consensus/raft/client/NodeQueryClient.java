package io.quorate.consensus.raft.client;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.remote.PeerChannel;
import io.quorate.core.remote.RequestTimeouts;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;

/** Asks single nodes for their zones and for their views of a group. Thread-safe. */
public final class NodeQueryClient {
  private static final Duration MIN_TIMEOUT = Duration.ofSeconds(2);

  private final NodeId self;
  private final PeerChannel channel;
  private final RequestTimeouts timeouts;

  /** Creates queries whose results complete on the loop of Raft. */
  public NodeQueryClient(Environment environment) {
    this.self = environment.self();
    this.channel = ClientService.of(environment).channel();
    this.timeouts = new RequestTimeouts(environment.clock(), MIN_TIMEOUT);
  }

  /** The members and the leader that {@code node} knows; fails if it has not opened the group. */
  public CompletableFuture<GroupRoster> roster(long group, NodeId node) {
    return request(node, ClientService.HOSTS, group).thenApply(GroupRoster::read);
  }

  /** The state of the group on {@code node}. */
  public CompletableFuture<GroupReplicaReport> state(long group, NodeId node) {
    return request(node, ClientService.STATE, group).thenApply(GroupReplicaReport::read);
  }

  /**
   * Returns whether the group runs on {@code node}, with a disk that answers. Fails if there is no
   * answer.
   */
  public CompletableFuture<Boolean> works(long group, NodeId node) {
    return state(group, node).thenApply(GroupReplicaReport::works);
  }

  /** The present time-out of a query to {@code node}. */
  public long timeoutNanos(NodeId node) {
    return timeouts.timeoutNanos(node);
  }

  /** The voters, if {@code node} leads and no change is in progress; fails if it does not lead. */
  public CompletableFuture<Optional<SortedSet<NodeId>>> committedVoters(long group, NodeId node) {
    return request(node, MemberRequest.query(group)).thenApply(MemberRequest::readCommitted);
  }

  /** Returns whether {@code node} follows this node in {@code group}, and could lead instead. */
  public CompletableFuture<Boolean> canSucceed(long group, NodeId node) {
    return request(node, ClientService.SUCCESSOR, group)
        .thenApply(answer -> GroupRoster.read(answer).leader().equals(Optional.of(self)))
        .exceptionally(unable -> false);
  }

  /**
   * Reports to {@code node} that {@code member} cannot reach the leader. The outcome does not
   * matter: the member repeats its report.
   */
  public void reportCutOff(long group, NodeId node, NodeId member) {
    ByteWriter out = ClientService.header(ClientService.CUT_OFF, group);
    MemberRequest.writeIds(out, List.of(member));
    request(node, out.toByteArray()).exceptionally(repeatedLater -> new byte[0]);
  }

  /** Decodes the member in a request from {@link #reportCutOff}. */
  public static NodeId readCutOff(ByteReader in) {
    return MemberRequest.readIds(in).stream()
        .findFirst()
        .orElseThrow(() -> in.malformed("no member"));
  }

  /** The zones of {@code nodes}. Leaves out nodes that have none or are unreachable. */
  public CompletableFuture<SortedMap<NodeId, String>> zones(Collection<NodeId> nodes) {
    SortedMap<NodeId, String> zones = new ConcurrentSkipListMap<>();
    return FutureCombinators.each(
            nodes,
            node ->
                request(node, ClientService.ZONE, 0)
                    .thenApply(answer -> new ByteReader(answer).text())
                    .thenAccept(
                        zone -> zones.compute(node, (same, none) -> zone.isEmpty() ? null : zone)))
        .handle((all, someUnknown) -> zones);
  }

  private CompletableFuture<byte[]> request(NodeId node, int kind, long group) {
    return request(node, ClientService.header(kind, group).toByteArray());
  }

  private CompletableFuture<byte[]> request(NodeId node, byte[] payload) {
    return channel.request(node, payload, timeouts);
  }
}
