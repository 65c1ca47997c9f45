package io.quorate.consensus.catalog;

import io.quorate.core.AgreedValue;
import io.quorate.core.NodeId;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.cluster.ClusterNode;
import io.quorate.core.cluster.Handoff;
import io.quorate.core.cluster.ListedNode;
import io.quorate.core.cluster.Reconfiguration;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.status.ComponentKinds;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;

/**
 * Moves one component to other nodes, and stores the component's receipts. Any node that has the
 * component open can do this.
 */
public record ComponentMover(
    CatalogAgent catalog,
    ComponentId id,
    ClusterNode.Component component,
    Optional<AgreedValue<byte[]>> record) {
  /** Completes once the component uses {@code nodes}. May be repeated. */
  public CompletableFuture<Void> to(List<ListedNode> nodes) {
    if (record.isEmpty()) {
      return converge(nodes, List.of());
    }
    AgreedValue<byte[]> value = record.get();
    List<NodeId> ids = nodes.stream().map(ListedNode::id).toList();
    return value
        .read()
        .thenCompose(found -> {
          ComponentNodes last =
              found.map(its -> ComponentNodes.decode(its.value())).orElse(ComponentNodes.NONE);
          long version = found.map(AgreedValue.Version::version).orElse(0L);
          if (!last.adding(ids).equals(last)) {
            return value
                .compareAndSet(version, last.adding(ids).encode())
                .thenCompose(recorded -> to(nodes));
          }
          // A lost race is harmless: the winner has recorded a later change.
          return converge(nodes, last.former(ids))
              .thenCompose(
                  done -> value.compareAndSet(version, new ComponentNodes(ids, List.of()).encode()))
              .thenRun(() -> {});
        });
  }

  private CompletableFuture<Void> converge(List<ListedNode> nodes, List<NodeId> former) {
    return catalog
        .store()
        .list()
        .thenCompose(list ->
            appointSuccessors(list)
                .thenApply(appointed -> describe(list, targets(list, nodes, former), former))
                .thenCompose(component::converge)
                .thenCompose(handoff ->
                    store(
                        handoff, node -> former.contains(node) || list.leaving().contains(node))));
  }

  /**
   * A quorum store moves its keys in an interim step only if that step removes a node. The keys
   * must not return to a leaving node that has handed them off already, whose disk may be full.
   */
  private List<ListedNode> targets(
      NodeListState list, List<ListedNode> nodes, List<NodeId> former) {
    boolean removes = !nodes.stream().map(ListedNode::id).toList().containsAll(former);
    List<NodeId> left = NodeListState.without(list.leaving(), former);
    return id.kind().equals("quorum") && removes
        ? nodes.stream().filter(node -> !left.contains(node.id())).toList()
        : nodes;
  }

  private CompletableFuture<?> appointSuccessors(NodeListState list) {
    return ComponentKinds.hasStandbys(id.kind()) && record.isPresent() && list.isChanging()
        ? catalog.appointSuccessors(id, list)
        : CompletableFuture.allOf();
  }

  private static Reconfiguration describe(
      NodeListState list, List<ListedNode> nodes, List<NodeId> former) {
    boolean interim = nodes.stream().anyMatch(node -> list.leaving().contains(node.id()));
    boolean replaces =
        !interim
            && !list.leaving().isEmpty()
            && (list.has(NodeListVersion.SUCCESSORS) || !list.joining().isEmpty());
    return new Reconfiguration(nodes, former, interim, replaces);
  }

  private CompletableFuture<Void> store(Handoff handoff, Predicate<NodeId> leaves) {
    List<RemovalReceipt> receipts = new ArrayList<>();
    handoff
        .finished()
        .forEach(node -> receipts.add(new RemovalReceipt(node, id, Optional.empty())));
    handoff
        .missed()
        .forEach((node, reason) -> receipts.add(new RemovalReceipt(node, id, Optional.of(reason))));
    receipts.removeIf(receipt -> !leaves.test(receipt.node()));
    return receipts.isEmpty()
        ? CompletableFuture.allOf()
        : catalog.insist(() ->
            catalog
                .holders(id)
                .thenCompose(holders ->
                    FutureCombinators.each(
                        receipts.stream()
                            .filter(receipt -> holders.contains(receipt.node()))
                            .toList(),
                        catalog.store()::record)));
  }
}
