package io.quorate.consensus.cluster;

import io.quorate.consensus.catalog.NodeObserver;
import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.raft.Role;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.Versioned;
import io.quorate.consensus.store.WatchOptions;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.Registration;
import io.quorate.core.callback.ListenerRegistry;
import io.quorate.core.cluster.ListedNode;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.LateRegistration;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.transport.Address;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The addresses, zones and labels of the listed nodes, under the keys {@code entry/NODE} of the
 * coordination. Each member keeps its own entry up to date. A missing entry, such as that of a node
 * of {@code 4aa5a810}, is made from the node's report. Owned by the scope, unless stated otherwise.
 */
final class NodeAddressRegistry {
  private static final Logger log = LoggerFactory.getLogger(Cluster.class);
  private static final int VERSION = 1;
  private static final int MAX_ENTRIES = 100_000;

  /**
   * {@code int8 version | text node | text address | text zone | varint labels | text name, text
   * value}. An unknown address or zone is empty.
   */
  static final Codec<ListedNode> CODEC =
      new Codec<>() {
        @Override
        public void write(ByteWriter out, ListedNode node) {
          out.int8(VERSION).text(node.id().value());
          out.text(node.address().map(Address::toString).orElse("")).text(node.zone().orElse(""));
          out.varint(node.labels().size());
          node.labels().forEach((name, value) -> out.text(name).text(value));
        }

        @Override
        public ListedNode read(ByteReader in) {
          in.expectVersion(VERSION, "entry of a node");
          NodeId id = NodeId.of(in.text());
          Optional<Address> address = present(in.text()).map(Address::parse);
          Optional<String> zone = present(in.text());
          SortedMap<String, String> labels = new TreeMap<>();
          for (int count = in.count(2, "labels"); count > 0; count--) {
            labels.put(in.text(), in.text());
          }
          return new ListedNode(id, address, zone, labels);
        }
      };

  private final Environment environment;
  private final Scope scope;
  private final Coordination coordination;
  private final GroupBootstrap bootstrap;
  private final ConsistentStore<String, ListedNode> store;
  private final NodeObserver observer;
  private final ListenerRegistry<List<ListedNode>> listeners;

  /** The labels of this node. Any thread. */
  private final SortedMap<String, String> labels = new ConcurrentSkipListMap<>();

  private final CompletableFuture<Void> firstRead = new CompletableFuture<>();

  /** The list as last read. Also read by other threads. */
  private volatile List<ListedNode> latest = List.of();

  private volatile boolean dials;

  /** The read that has not begun yet; null if there is none. Reads follow each other. */
  private CompletableFuture<Void> waiting;

  private CompletableFuture<Void> last = new CompletableFuture<>();
  private final CompletableFuture<Void> begun = last;

  NodeAddressRegistry(
      Coordination coordination, Scope scope, GroupBootstrap bootstrap, NodeObserver observer) {
    this.environment = coordination.all().environment();
    this.scope = scope;
    this.coordination = coordination;
    this.bootstrap = bootstrap;
    this.store = coordination.all().view(Codec.STRING.encode("entry/"), Codec.STRING, CODEC);
    this.observer = observer;
    this.listeners = ListenerRegistry.ofState(environment, "membership");
  }

  private static Optional<String> present(String text) {
    return Optional.of(text).filter(any -> !text.isEmpty());
  }

  /**
   * Any thread: follows the list from now on. Completes once this node's entry is stored.
   *
   * @param dials whether to use the stored addresses; otherwise only running nodes announce theirs
   */
  CompletableFuture<Void> begin(boolean dials) {
    this.dials = dials;
    store.watch(WatchOptions.all(), event -> refreshSoon());
    coordination.nodes().listen(nodes -> refreshSoon());
    begun.complete(null);
    return refresh();
  }

  /** Any thread: states a label of this node, and completes when the list has it. */
  CompletableFuture<Void> label(String name, String value) {
    labels.put(name, value);
    return refresh();
  }

  /** Any thread: the list as last read; empty until this node is a member. */
  List<ListedNode> latest() {
    return latest;
  }

  /** Any thread: see {@link Cluster#watchNodes}. */
  Registration watch(Consumer<? super List<ListedNode>> listener) {
    return LateRegistration.after(
        firstRead.thenApplyAsync(read -> listeners.add(listener, latest), scope),
        added -> added,
        failure -> log.debug("membership not watched", failure));
  }

  /** A refresh fails only if the node has ended. */
  private void refreshSoon() {
    scope.then(refresh(), (done, ended) -> {});
  }

  private CompletableFuture<Void> refresh() {
    return scope.call(() -> {
      if (waiting == null) {
        waiting = last.thenComposeAsync(before -> read(), scope);
        last = waiting;
      }
      return waiting;
    });
  }

  private CompletableFuture<Void> read() {
    waiting = null;
    return bootstrap.insist(
        "the membership",
        () ->
            coordination
                .nodes()
                .current()
                .thenCompose(ids -> stored().thenComposeAsync(all -> compare(ids, all), scope)));
  }

  private CompletableFuture<Map<NodeId, ListedNode>> stored() {
    return store
        .scanAll(MAX_ENTRIES, Read.LINEARIZABLE)
        .thenApply(scan -> {
          Map<NodeId, ListedNode> all = new TreeMap<>();
          scan.items().forEach(item -> all.put(item.value().id(), item.value()));
          return all;
        });
  }

  private CompletableFuture<?> compare(SortedSet<NodeId> ids, Map<NodeId, ListedNode> all) {
    ListedNode own =
        new ListedNode(
            environment.self(),
            Optional.of(environment.transport().advertised()),
            environment.zone(),
            labels);
    ListedNode before = all.get(own.id());
    if (ids.contains(own.id()) && !own.equals(before)) {
      all.put(own.id(), own);
      return writeOwn(own, before != null && !before.zone().equals(own.zone()))
          .thenRunAsync(() -> publish(ids, all), scope);
    }
    publish(ids, all);
    if (coordination.node().status().role() != Role.LEADER) {
      return CompletableFuture.completedFuture(null);
    }
    if (!all.keySet().containsAll(ids)) {
      // An unreachable node must not delay this read. The next read repeats an attempt that fails.
      scope.then(describe(ids), (described, failure) -> {});
    }
    return deleteFormer(ids, all.keySet());
  }

  private CompletableFuture<?> writeOwn(ListedNode own, boolean moved) {
    CompletableFuture<?> written =
        store.transaction().evenIfFull().put(own.id().value(), own).commit();
    if (moved) {
      // Even after a failure, since the entry may have been written.
      scope.then(
          written.handle(
              (done, failure) -> bootstrap.insist("the new zone", coordination.nodes()::reapply)),
          (begun, never) -> {});
    }
    return written;
  }

  private void publish(SortedSet<NodeId> ids, Map<NodeId, ListedNode> all) {
    List<ListedNode> next =
        ids.stream().map(id -> all.getOrDefault(id, ListedNode.of(id))).toList();
    if (!next.equals(latest)) {
      for (ListedNode node : next) {
        // Replaces no connection that works.
        node.address()
            .filter(stored -> dials)
            .ifPresent(address -> environment.transport().suggestPeer(node.id(), address));
      }
      latest = next;
      listeners.tell(next);
    }
    firstRead.complete(null);
  }

  /** A node that is leaving keeps its entry, since components still use it. */
  private CompletableFuture<?> deleteFormer(SortedSet<NodeId> ids, Collection<NodeId> described) {
    return FutureCombinators.all(
        described.stream()
            .filter(id -> !ids.contains(id) && !bootstrap.members().contains(id))
            .map(id -> store.delete(id.value()))
            .toList());
  }

  /**
   * Any thread: the entries of {@code ids}. Asks nodes that have no entry, and stores the result.
   */
  CompletableFuture<List<ListedNode>> describe(Collection<NodeId> ids) {
    return stored()
        .thenCompose(all -> {
          List<CompletableFuture<ListedNode>> entries =
              ids.stream()
                  .map(id ->
                      all.containsKey(id)
                          ? CompletableFuture.completedFuture(all.get(id))
                          : ask(id))
                  .toList();
          return FutureCombinators.values(entries);
        });
  }

  /**
   * An unreachable node gets an empty entry, which tells it later that components lack its zone.
   */
  private CompletableFuture<ListedNode> ask(NodeId id) {
    return observer
        .survey(List.of(id), "node")
        .thenApply(survey -> survey.node(id.value()))
        .thenApply(report ->
            new ListedNode(
                id, report.address().map(Address::parse), report.zone(), new TreeMap<>()))
        .thenCompose(entry ->
            store.transaction().evenIfFull().ifAbsent(id.value()).put(id.value(), entry).commit())
        .thenCompose(outcome -> store.get(id.value()))
        .thenApply(found -> found.map(Versioned::value).orElse(ListedNode.of(id)));
  }
}
