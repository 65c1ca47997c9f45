package io.quorate.core.transport.tcp;

import io.quorate.core.NodeId;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/** Finds the id of the node at each address of a host name. Owned by one event loop. */
final class NodeIdLookup {
  private final CompletableFuture<List<NodeId>> met = new CompletableFuture<>();
  private final TreeSet<NodeId> nodes = new TreeSet<>();
  private int open;

  /** Makes one attempt and reports its outcome on the loop. */
  interface Visit {
    /** Passes the node at {@code address}, or null, to {@code outcome}; exactly once. */
    void to(InetSocketAddress address, Consumer<NodeId> outcome);
  }

  CompletableFuture<List<NodeId>> future() {
    return met;
  }

  void visit(List<InetSocketAddress> places, Visit visit) {
    open = 1;
    for (InetSocketAddress place : places) {
      open++;
      visit.to(place, this::ended);
    }
    ended(null);
  }

  private void ended(NodeId node) {
    if (node != null) {
      nodes.add(node);
    }
    if (--open == 0) {
      met.complete(List.copyOf(nodes));
    }
  }
}
