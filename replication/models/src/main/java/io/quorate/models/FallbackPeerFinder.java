package io.quorate.models;

import io.quorate.core.NodeId;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.transport.Address;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds the nodes from which a client reads the catalog and files while the client has no driver.
 * Owned by the scope.
 */
final class FallbackPeerFinder {
  private static final Logger log = LoggerFactory.getLogger(ModelRegistry.class);
  private static final int ASKED = 3;
  private static final long SEARCH_NANOS = 10_000_000_000L;

  private final RegistryContext context;
  private final ReleaseDriverClient client;
  private final List<Address> peers;
  private final RandomGenerator random;
  private final Map<NodeId, RegistryMessage.Cursor> cursors = new TreeMap<>();
  private List<NodeId> members = List.of();
  private List<NodeId> replicas = List.of();
  private CompletableFuture<?> round = CompletableFuture.allOf();
  private long dueNanos;

  FallbackPeerFinder(RegistryContext context, ReleaseDriverClient client, List<Address> peers) {
    this.context = context;
    this.client = client;
    this.peers = peers;
    this.random = context.environment().random("neighbours");
    this.dueNanos = context.scope().nowNanos();
  }

  /** A node that may have files; empty if none was found. */
  Optional<NodeId> any() {
    int count = members.size() + replicas.size();
    return Stream.concat(members.stream(), replicas.stream())
        .skip(random.nextInt(Math.max(1, count)))
        .findFirst();
  }

  /**
   * Reads the catalog of a few nodes, if that is due.
   *
   * @param searches true to look for replicas too, which visits every address of their name
   */
  void consult(boolean searches) {
    long nowNanos = context.scope().nowNanos();
    if (round.isDone() && nowNanos - dueNanos >= 0) {
      dueNanos = nowNanos + SEARCH_NANOS;
      round =
          meet(client.members())
              .thenAcceptBothAsync(meet(searches ? peers : List.of()), this::use, context.scope())
              .thenCompose(found -> readCatalogs());
    }
  }

  private CompletableFuture<List<NodeId>> meet(List<Address> addresses) {
    return FutureCombinators.values(
            addresses.stream().map(context.environment().transport()::meet).toList())
        .thenApply(all -> all.stream().flatMap(List::stream).distinct().toList());
  }

  private void use(List<NodeId> foundMembers, List<NodeId> found) {
    Set<NodeId> kept = new HashSet<>(found);
    replicas.stream()
        .filter(node -> !kept.contains(node))
        .forEach(context.environment().transport()::forgetPeer);
    members = foundMembers;
    replicas = found;
    cursors.keySet().retainAll(members);
  }

  /** Drops the replicas, once the driver answers again. */
  void dismiss() {
    use(List.of(), List.of());
  }

  /** Takes the newest entry of each model, and serves none before all asked nodes have answered. */
  private CompletableFuture<?> readCatalogs() {
    List<NodeId> asked =
        Stream.generate(this::any).limit(ASKED).flatMap(Optional::stream).distinct().toList();
    return FutureCombinators.values(asked.stream().map(this::read).toList())
        .thenAcceptAsync(
            outcomes -> context.copy().adopt(List.of(), outcomes.contains(true), false),
            context.scope());
  }

  private CompletableFuture<Boolean> read(NodeId node) {
    RegistryMessage request =
        new RegistryMessage.ReadCatalog(cursors.getOrDefault(node, RegistryMessage.Cursor.START));
    return context
        .wire()
        .ask(node, request, ReleaseDriverClient.TIMEOUT)
        .thenApply(RegistryMessage.Page.class::cast)
        .thenCompose(page -> {
          cursors.put(node, page.next());
          context.copy().adopt(page.listings(), false, false);
          return page.isLast() ? CompletableFuture.completedFuture(true) : read(node);
        })
        .exceptionally(failure -> {
          log.debug("catalog not read, will ask others peer={}", node, failure);
          return false;
        });
  }
}
