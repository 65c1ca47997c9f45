package io.quorate.consensus.coordination;

import io.quorate.consensus.catalog.Listing;
import io.quorate.consensus.coordination.NodeList.Component;
import io.quorate.consensus.raft.client.ClientService;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.Registration;
import io.quorate.core.callback.Failures;
import io.quorate.core.callback.Scope;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.flow.Timeouts;
import io.quorate.core.transport.Endpoint;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Request;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedSet;
import java.util.concurrent.CompletableFuture;

/**
 * Lets the leader of a list change components that only other nodes have opened, as during a
 * rolling update. Thread-safe.
 *
 * <p>An empty request is answered with the names of the node's components: a count, then texts. Any
 * other request is a {@link Listing} with one component and the nodes that it should use. Nodes of
 * {@code 4aa5a810} and earlier have no such service, and count as having no components.
 */
final class RemoteComponents implements Handler, Registration {
  /** After this time, the leader asks again. */
  private static final Duration PATIENCE = Duration.ofMinutes(1);

  private final NodeId self;
  private final Scope scope;
  private final Local local;
  private final Timeouts timeouts;
  private final Endpoint endpoint;

  /** The components of this node. */
  interface Local {
    Collection<String> names();

    /** Changes a component, if {@code nodes} agree with the present list. */
    CompletableFuture<?> useIfListed(String name, SortedSet<NodeId> nodes);
  }

  RemoteComponents(Environment environment, String group, Scope scope, Local local) {
    this.self = environment.self();
    this.scope = scope;
    this.local = local;
    this.timeouts = new Timeouts(environment.clock(), Duration.ofSeconds(2));
    String service = "quorate.list." + Long.toHexString(ClientService.idOf(group));
    this.endpoint =
        environment.transport().open(service, environment.eventLoop(NodeList.LOOP), this);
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
    return timeouts
        .ask(node, timeout -> endpoint.request(node, new byte[0], timeout))
        .thenApply(RemoteComponents::readNames)
        .exceptionally(silent -> List.of());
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
    Listing request = Listing.of(0, nodes).withComponents(List.of(name));
    return endpoint.request(node, Listing.CODEC.encode(request), PATIENCE);
  }

  @Override
  public void onRequest(Request request) {
    scope.then(
        scope.call(() -> answer(request.payload())),
        (answer, failure) -> {
          if (failure == null) {
            request.respond(answer);
          } else {
            request.fail(Failures.reason(failure));
          }
        });
  }

  private CompletableFuture<byte[]> answer(byte[] payload) {
    if (payload.length > 0) {
      Listing asked = Listing.CODEC.decode(payload);
      return local
          .useIfListed(asked.components().first(), asked.nodes())
          .thenApply(done -> new byte[0]);
    }
    Collection<String> names = local.names();
    ByteWriter out = new ByteWriter().varint(names.size());
    names.forEach(out::text);
    return CompletableFuture.completedFuture(out.toByteArray());
  }

  @Override
  public void close() {
    endpoint.close();
  }
}
