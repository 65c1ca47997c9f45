package io.quorate.consensus.coordination;

import io.quorate.consensus.catalog.NodeListReconciler;
import io.quorate.consensus.catalog.NodeListState;
import io.quorate.consensus.catalog.NodeListVersion;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;

/** The components on this node that follow a {@link NodeList}. Thread-safe. */
final class NodeListComponents implements RemoteComponentService.Local {
  private final ConsistentStore<String, NodeListVersion> store;

  /** In the order of their registration. Guarded by this. */
  private final Map<String, NodeList.Component> components = new LinkedHashMap<>();

  /** The names that precede all others, once they are registered. Guarded by this. */
  private final Set<String> prioritized = new TreeSet<>(List.of(NodeListReconciler.OWN));

  NodeListComponents(ConsistentStore<String, NodeListVersion> store) {
    this.store = store;
  }

  synchronized void add(String name, NodeList.Component component) {
    components.put(name, component);
  }

  synchronized void prioritize(String name) {
    prioritized.add(name);
  }

  synchronized void remove(String name) {
    components.remove(name);
    prioritized.remove(name);
  }

  /** A copy with the prioritized components first, and otherwise in the order of registration. */
  synchronized Map<String, NodeList.Component> all() {
    Map<String, NodeList.Component> ordered = new LinkedHashMap<>(components);
    ordered.keySet().retainAll(prioritized);
    ordered.putAll(components);
    return ordered;
  }

  @Override
  public Set<String> names() {
    return all().keySet();
  }

  @Override
  public CompletableFuture<?> useIfListed(String name, SortedSet<NodeId> nodes) {
    return NodeListState.read(store, Read.LINEARIZABLE)
        .thenComposeAsync(
            list -> {
              NodeList.Component component = all().get(name);
              if (component == null
                  || name.equals(NodeListReconciler.OWN)
                  || !nodes.containsAll(list.wanted().nodes())
                  || !list.all().containsAll(nodes)) {
                throw new RefusedException("the list or the components have changed");
              }
              return component.use(nodes);
            },
            store.environment().callbackExecutor());
  }
}
