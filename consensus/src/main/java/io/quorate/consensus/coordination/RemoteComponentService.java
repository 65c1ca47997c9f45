package io.quorate.consensus.coordination;

import io.quorate.consensus.catalog.NodeListVersion;
import io.quorate.consensus.coordination.NodeList.Component;
import io.quorate.consensus.raft.client.ClientService;
import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.Registration;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.remote.PeerService;
import io.quorate.core.remote.Protocol;
import io.quorate.core.remote.Result;
import io.quorate.core.remote.WireFormat;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedSet;
import java.util.concurrent.CompletableFuture;

/**
 * Lets the leader of a list change components that only other nodes have opened, as during a
 * rolling update. Thread-safe.
 *
 * <p>An empty request is answered with the names of the node's components: a count, then texts. Any
 * other request is a {@link NodeListVersion} with one component and the nodes that it should use.
 */
final class RemoteComponentService implements Registration {
  /** After this time, the leader asks again. */
  private static final Duration TIMEOUT = Duration.ofMinutes(1);

  private static final Protocol<Optional<NodeListVersion>, Optional<List<String>>> PROTOCOL =
      Protocol.control(
          WireFormat.of(NodeListVersion.CODEC).orEmpty(),
          new WireFormat<>(RemoteComponentService::writeNames, RemoteComponentService::readNames)
              .orEmpty(),
          Duration.ofSeconds(2));

  private final NodeId self;
  private final Local local;
  private final PeerService<Optional<NodeListVersion>, Optional<List<String>>> peers;

  /** The components of this node. */
  interface Local {
    Collection<String> names();

    /** Changes a component, if {@code nodes} agree with the present list. */
    CompletableFuture<?> useIfListed(String name, SortedSet<NodeId> nodes);
  }

  RemoteComponentService(Environment environment, String group, Scope scope, Local local) {
    this.self = environment.self();
    this.local = local;
    String service = "quorate.list." + Long.toHexString(ClientService.idOf(group));
    EventLoop loop = environment.eventLoop(NodeList.LOOP);
    this.peers =
        PeerService.open(
            environment, service, loop, PROTOCOL, (from, asked) -> scope.call(() -> answer(asked)));
  }

  /** The components of those {@code nodes} that answer; each runs on the first node that has it. */
  CompletableFuture<Map<String, Component>> find(List<NodeId> nodes) {
    CompletableFuture<Map<String, Component>> all =
        CompletableFuture.completedFuture(new LinkedHashMap<>());
    for (NodeId node : nodes) {
      if (!node.equals(self)) {
        all =
            all.thenCombine(
                namesOn(node),
                (found, names) -> {
                  names.forEach(name -> found.putIfAbsent(name, listed -> use(node, name, listed)));
                  return found;
                });
      }
    }
    return all;
  }

  private CompletableFuture<List<String>> namesOn(NodeId node) {
    return peers
        .ask(node, Optional.empty())
        .thenApply(result -> result.answer().flatMap(names -> names).orElse(List.of()));
  }

  private static byte[] writeNames(List<String> names) {
    ByteWriter out = new ByteWriter().varint(names.size());
    names.forEach(out::text);
    return out.toByteArray();
  }

  private static List<String> readNames(byte[] answer) {
    ByteReader in = new ByteReader(answer);
    List<String> names = new ArrayList<>();
    for (int count = in.count(1, "components"); count > 0; count--) {
      names.add(in.text());
    }
    return names;
  }

  private CompletableFuture<?> use(NodeId node, String name, SortedSet<NodeId> nodes) {
    NodeListVersion request = NodeListVersion.of(0, nodes).withComponents(List.of(name));
    return peers.ask(node, Optional.of(request), TIMEOUT).thenApply(Result::orThrow);
  }

  private CompletableFuture<Optional<List<String>>> answer(Optional<NodeListVersion> asked) {
    if (asked.isEmpty()) {
      return CompletableFuture.completedFuture(Optional.of(List.copyOf(local.names())));
    }
    return local
        .useIfListed(asked.get().components().first(), asked.get().nodes())
        .thenApply(done -> Optional.empty());
  }

  @Override
  public void close() {
    peers.close();
  }
}
