package io.quorate.consensus.catalog;

import io.quorate.consensus.raft.Read;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.Scan;
import io.quorate.core.NodeId;
import io.quorate.core.catalog.Catalog;
import java.util.Collection;
import java.util.List;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;

/** The keys of the membership at one moment; see {@link NodeListVersion} for their names. */
public record NodeListState(SortedMap<String, Scan.Item<String, NodeListVersion>> items) {
  public static final String PREFIX = "nodes/";

  private static final int MAX_ITEMS = 10;

  public static CompletableFuture<NodeListState> read(
      ConsistentStore<String, NodeListVersion> store, Read mode) {
    return store.scanAll(MAX_ITEMS, mode).thenApply(scan -> of(scan.items()));
  }

  static NodeListState of(List<Scan.Item<String, NodeListVersion>> found) {
    SortedMap<String, Scan.Item<String, NodeListVersion>> items = new TreeMap<>();
    found.forEach(item -> items.put(item.key(), item));
    return new NodeListState(items);
  }

  public boolean has(String key) {
    return items.containsKey(key);
  }

  public NodeListVersion get(String key) {
    return has(key) ? items.get(key).value() : NodeListVersion.of(0, List.of());
  }

  public long version(String key) {
    return has(key) ? items.get(key).version() : 0;
  }

  /** The nodes that the components should use. */
  public NodeListVersion wanted() {
    return get(NodeListVersion.LIST);
  }

  /** The nodes that the components use. */
  public NodeListVersion followed() {
    return get(NodeListVersion.FOLLOWED);
  }

  public boolean isChanging() {
    return wanted().number() != followed().number();
  }

  public List<NodeId> joining() {
    return without(wanted().nodes(), followed().nodes());
  }

  public List<NodeId> leaving() {
    return without(followed().nodes(), wanted().nodes());
  }

  /** The nodes that join, stay or leave. */
  public SortedSet<NodeId> all() {
    SortedSet<NodeId> all = new TreeSet<>(wanted().nodes());
    all.addAll(followed().nodes());
    return all;
  }

  Catalog.Member.State stateOf(NodeId node) {
    boolean used = followed().nodes().contains(node);
    if (wanted().nodes().contains(node)) {
      return used ? Catalog.Member.State.ACTIVE : Catalog.Member.State.JOINING;
    }
    return used ? Catalog.Member.State.LEAVING : Catalog.Member.State.REMOVED;
  }

  public static List<NodeId> without(Collection<NodeId> nodes, Collection<NodeId> others) {
    return nodes.stream().filter(node -> !others.contains(node)).toList();
  }
}
