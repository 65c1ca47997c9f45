package io.quorate.consensus.catalog;

import io.quorate.consensus.raft.Read;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.Scan;
import io.quorate.consensus.store.StoreWatch;
import io.quorate.consensus.store.Transaction;
import io.quorate.consensus.store.Versioned;
import io.quorate.consensus.store.WatchOptions;
import io.quorate.consensus.store.access.StoreService;
import io.quorate.core.AgreedValue;
import io.quorate.core.NodeId;
import io.quorate.core.Registration;
import io.quorate.core.catalog.Catalog;
import io.quorate.core.catalog.Catalog.Entry;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.catalog.JobRecord;
import io.quorate.core.catalog.Phase;
import io.quorate.core.catalog.Spec;
import io.quorate.core.checksum.SplitMix;
import io.quorate.core.codec.Codec;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.status.ComponentKinds;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;

/**
 * The catalog in the coordination group. Reads are linearizable, and writes succeed even on full
 * disks. Thread-safe.
 *
 * <pre>
 * catalog/entry/KIND/NAME          an entry, or its tombstone
 * catalog/job/KIND/NAME            the record of a job
 * catalog/receipt/NODE/KIND/NAME   the outcome of a handoff
 * catalog/accepted/KIND/NAME       the holders of a closed entry whose loss an operator accepted
 * catalog/level/NODE               exists once the node declares its components
 * </pre>
 */
public final class CatalogStore {
  public static final String PREFIX = "catalog/";
  public static final String JOBS = PREFIX + "job/";
  private static final String ENTRIES = PREFIX + "entry/";
  private static final String RECEIPTS = PREFIX + "receipt/";
  private static final String ACCEPTED = PREFIX + "accepted/";
  private static final String BEGUN = "begun/";
  private static final int MAX_ITEMS = 100_000;
  private static final int CONFLICTS_WITHOUT_PAUSE = 7;
  private static final long MAX_PAUSE_NANOS = 10_000_000_000L;

  /** The number of removed nodes whose receipts are kept. */
  private static final int MAX_REMOVED = 64;

  private final Scope scope;
  private final ConsistentStore<String, byte[]> keys;
  private final ConsistentStore<String, Entry> entries;
  private final ConsistentStore<String, JobRecord> jobs;
  private final ConsistentStore<String, RemovalReceipt> receipts;
  private final ConsistentStore<String, NodeListVersion> accepted;
  private final ConsistentStore<String, NodeListVersion> list;

  /** Uses {@code all}, the whole store of the coordination group. */
  public CatalogStore(ConsistentStore<byte[], byte[]> all) {
    this.scope =
        new Scope(
            all.environment().eventLoop(StoreService.LOOP),
            all.environment().clock(),
            "the catalog");
    this.keys = view(all, "", Codec.BYTES);
    this.entries = view(all, ENTRIES, CatalogCodec.ENTRY);
    this.jobs = view(all, JOBS, CatalogCodec.JOB);
    this.receipts = view(all, RECEIPTS, CatalogCodec.RECEIPT);
    this.accepted = view(all, ACCEPTED, NodeListVersion.CODEC);
    this.list = view(all, NodeListState.PREFIX, NodeListVersion.CODEC);
  }

  private static <V> ConsistentStore<String, V> view(
      ConsistentStore<byte[], byte[]> all, String prefix, Codec<V> values) {
    return all.view(Codec.STRING.encode(prefix), Codec.STRING, values);
  }

  private static <V> CompletableFuture<Scan<String, V>> scan(ConsistentStore<String, V> view) {
    return view.scanAll(MAX_ITEMS, Read.LINEARIZABLE);
  }

  /** Reads the members and the entries, without the phases of jobs. */
  public CompletableFuture<Catalog> read() {
    return members()
        .thenCombine(
            scan(entries), (members, found) -> new Catalog(found.index(), members, byId(found)));
  }

  public CompletableFuture<SortedMap<ComponentId, Entry>> entries() {
    return scan(entries).thenApply(CatalogStore::byId);
  }

  public CompletableFuture<Optional<Entry>> entry(ComponentId id) {
    return entries.get(id.toString()).thenApply(found -> found.map(Versioned::value));
  }

  private static <V> SortedMap<ComponentId, V> byId(Scan<String, V> scan) {
    SortedMap<ComponentId, V> all = new TreeMap<>();
    scan.items().forEach(item -> all.put(ComponentId.parse(item.key()), item.value()));
    return all;
  }

  CompletableFuture<NodeListState> list() {
    return NodeListState.read(list, Read.LINEARIZABLE);
  }

  /** Reads the list first, so that a node that is seen as removed has all its receipts. */
  public CompletableFuture<SortedMap<NodeId, Catalog.Member>> members() {
    return list().thenCompose(state -> scan(receipts).thenApply(found -> members(state, found)));
  }

  private static SortedMap<NodeId, Catalog.Member> members(
      NodeListState list, Scan<String, RemovalReceipt> receipts) {
    SortedMap<NodeId, List<RemovalReceipt>> byNode = new TreeMap<>();
    receipts
        .items()
        .forEach(item ->
            byNode
                .computeIfAbsent(item.value().node(), first -> new ArrayList<>())
                .add(item.value()));
    list.leaving().forEach(node -> byNode.putIfAbsent(node, List.of()));
    list.wanted().nodes().forEach(node -> byNode.put(node, List.of()));
    SortedMap<NodeId, Catalog.Member> members = new TreeMap<>();
    byNode.forEach((node, own) -> members.put(node, member(list.stateOf(node), own)));
    return members;
  }

  private static Catalog.Member member(Catalog.Member.State state, List<RemovalReceipt> receipts) {
    SortedSet<ComponentId> handedOff = new TreeSet<>();
    SortedMap<ComponentId, String> lost = new TreeMap<>();
    for (RemovalReceipt receipt : receipts) {
      receipt
          .loss()
          .ifPresentOrElse(
              reason -> lost.put(receipt.component(), reason),
              () -> handedOff.add(receipt.component()));
    }
    return new Catalog.Member(state, handedOff, lost);
  }

  public AgreedValue<JobRecord> job(ComponentId id) {
    return jobs.item(id.toString());
  }

  CompletableFuture<SortedMap<ComponentId, JobRecord>> jobs() {
    return scan(jobs).thenApply(CatalogStore::byId);
  }

  /** Calls {@code listener} after each change of an entry, a receipt or the nodes. */
  Registration watch(Runnable listener) {
    List<StoreWatch> watches =
        List.of(
            entries.watch(WatchOptions.all(), event -> listener.run()),
            receipts.watch(WatchOptions.all(), event -> listener.run()),
            list.watch(WatchOptions.key(NodeListVersion.LIST), event -> listener.run()),
            list.watch(WatchOptions.key(NodeListVersion.FOLLOWED), event -> listener.run()));
    return () -> watches.forEach(StoreWatch::close);
  }

  /** A transition of an entry. */
  interface Update {
    /**
     * Returns the next entry; empty to change nothing.
     *
     * @param begun true if a node of any release has recorded that the component was ready
     */
    Optional<Entry> apply(Optional<Entry> stored, boolean begun);
  }

  /** Changes an entry atomically, and completes with the result. */
  CompletableFuture<Optional<Entry>> update(ComponentId id, Update update) {
    return update(id, update, 0);
  }

  private CompletableFuture<Optional<Entry>> update(ComponentId id, Update update, int conflicts) {
    long beganNanos = scope.nowNanos();
    Supplier<CompletableFuture<Optional<Entry>>> again =
        () ->
            backOff(conflicts, scope.nowNanos() - beganNanos)
                .thenCompose(paused -> update(id, update, conflicts + 1));
    return entries
        .get(id.toString())
        .thenCombine(
            keys.get(begunKey(id)),
            (found, begun) -> attempt(id, update, found, begun.isPresent(), again))
        .thenCompose(result -> result);
  }

  /**
   * All initial members declare a component at once, and each failed attempt takes space in every
   * log.
   */
  private CompletableFuture<Void> backOff(int conflicts, long attemptNanos) {
    if (conflicts < CONFLICTS_WITHOUT_PAUSE) {
      return CompletableFuture.allOf();
    }
    long maxNanos =
        Math.min(
            MAX_PAUSE_NANOS,
            attemptNanos << Math.min(7, 2 + 2 * (conflicts - CONFLICTS_WITHOUT_PAUSE)));
    long nanos =
        Math.floorMod(
            SplitMix.mix(scope.nowNanos() ^ keys.environment().self().value().hashCode()),
            maxNanos + 1);
    return scope.call(() -> {
      CompletableFuture<Void> paused = new CompletableFuture<>();
      scope.later(nanos, () -> paused.complete(null));
      return paused;
    });
  }

  /** The two keys are read concurrently, so the write checks both. */
  private CompletableFuture<Optional<Entry>> attempt(
      ComponentId id,
      Update update,
      Optional<Versioned<Entry>> found,
      boolean begun,
      Supplier<CompletableFuture<Optional<Entry>>> again) {
    Optional<Entry> stored = found.map(Versioned::value);
    Optional<Entry> next = update.apply(stored, begun);
    if (next.isEmpty() || next.equals(stored)) {
      return CompletableFuture.completedFuture(stored);
    }
    Transaction<String, byte[]> write = write(id, found, next.get());
    return (begun ? write.ifPresent(begunKey(id)) : write.ifAbsent(begunKey(id)))
        .commit()
        .thenCompose(
            outcome -> outcome.held() ? CompletableFuture.completedFuture(next) : again.get());
  }

  private static String begunKey(ComponentId id) {
    return BEGUN + LegacyComponentLayout.nameOf(id);
  }

  /** As {@link #update}, for an entry that exists. */
  CompletableFuture<Optional<Entry>> change(ComponentId id, UnaryOperator<Entry> change) {
    return update(id, (stored, begun) -> stored.map(change));
  }

  /** Also writes {@code begun/}, which earlier releases read. Groups write their own record. */
  private Transaction<String, byte[]> write(
      ComponentId id, Optional<Versioned<Entry>> found, Entry next) {
    String key = ENTRIES + id;
    Transaction<String, byte[]> write = keys.transaction().evenIfFull();
    found.ifPresentOrElse(
        stored -> write.ifVersion(key, stored.version()), () -> write.ifAbsent(key));
    if (next.phase() == Phase.ACTIVE && !id.kind().equals("group")) {
      write.put(BEGUN + id, new byte[0]);
    }
    return write.put(key, CatalogCodec.ENTRY.encode(next));
  }

  /**
   * Frees the name of a dropped component, unless one of {@code members} still has its files.
   * Deletes the agreed values in {@code own}.
   */
  CompletableFuture<?> finishDrop(ComponentId id, Spec own, Collection<NodeId> members) {
    return entries
        .get(id.toString())
        .thenCompose(found -> {
          Entry entry = found.orElseThrow().value();
          if (entry.phase() != Phase.DROPPING || !Collections.disjoint(entry.holders(), members)) {
            return CompletableFuture.allOf();
          }
          String name = LegacyComponentLayout.nameOf(id);
          Transaction<String, byte[]> write =
              write(id, found, CatalogTransitions.in(Phase.DROPPED, entry));
          own.values().forEach(value -> write.delete("item/" + value));
          // The Spring starter keeps placements under the directory of their store.
          own.directories().forEach(directory -> write.delete("placement/" + directory));
          return write
              .delete(begunKey(id))
              .delete("first/" + name)
              .delete(JOBS + id)
              .delete(ACCEPTED + id)
              .commit()
              .thenRun(() -> {});
        });
  }

  /** The components that have been ready on a node of any release. */
  CompletableFuture<List<ComponentId>> begun() {
    return keys.scanPrefix(BEGUN, MAX_ITEMS, Read.LINEARIZABLE)
        .thenApply(scan ->
            scan.items().stream()
                .map(item -> LegacyComponentLayout.idOf(item.key().substring(BEGUN.length())))
                .filter(id -> !id.equals(ComponentKinds.COORDINATION_GROUP))
                .toList());
  }

  /** Stores a receipt that a component has given. */
  CompletableFuture<?> record(RemovalReceipt receipt) {
    return receipts.transaction().evenIfFull().put(keyOf(receipt), receipt).commit();
  }

  /** Stores a receipt that was inferred from reports, unless the component has given one. */
  public CompletableFuture<?> recordIfAbsent(RemovalReceipt receipt) {
    return receipts
        .get(keyOf(receipt))
        .thenCompose(found -> {
          Transaction<String, RemovalReceipt> write = receipts.transaction().evenIfFull();
          // A component that runs on only some nodes cannot tell that it is closed on the
          // others.
          found
              .filter(own -> receipt.isUnrepaired() && own.value().loss().isPresent())
              .ifPresentOrElse(
                  own -> write.ifVersion(keyOf(receipt), own.version()),
                  () -> write.ifAbsent(keyOf(receipt)));
          return write.put(keyOf(receipt), receipt).commit();
        });
  }

  /** Reads the facts that protect closed components. */
  public CompletableFuture<ClosedMajorityCheck> closedMajority() {
    return read()
        .thenCombine(
            scan(accepted), (catalog, found) -> new ClosedMajorityCheck(catalog, byId(found)));
  }

  /** Lets {@code nodes} leave even if {@code id} loses its majority with them. */
  CompletableFuture<?> acceptLoss(ComponentId id, Collection<NodeId> nodes) {
    return accepted
        .transaction()
        .evenIfFull()
        .put(id.toString(), NodeListVersion.of(0, nodes))
        .commit();
  }

  /** The receipts of nodes whose replicas have not been rebuilt. */
  public CompletableFuture<List<RemovalReceipt>> unrepaired() {
    return scan(receipts)
        .thenApply(found ->
            found.items().stream()
                .map(Scan.Item::value)
                .filter(RemovalReceipt::isUnrepaired)
                .toList());
  }

  /** Records that the replica of an {@link #unrepaired} receipt has been rebuilt. */
  public CompletableFuture<?> markRepaired(RemovalReceipt receipt) {
    return keys.transaction()
        .evenIfFull()
        .ifPresent(RECEIPTS + keyOf(receipt))
        .put(RECEIPTS + keyOf(receipt), CatalogCodec.RECEIPT.encode(receipt.repaired()))
        .delete(ACCEPTED + receipt.component())
        .commit();
  }

  private static String keyOf(RemovalReceipt receipt) {
    return receipt.node() + "/" + receipt.component();
  }

  /**
   * Deletes the receipts of nodes that are listed again, and all records of nodes that were removed
   * long ago.
   */
  public CompletableFuture<?> prune() {
    return scan(receipts)
        .thenCompose(found ->
            found.items().isEmpty()
                ? CompletableFuture.allOf()
                : list().thenCompose(state -> prune(found.items(), state)));
  }

  private CompletableFuture<Void> prune(
      List<Scan.Item<String, RemovalReceipt>> found, NodeListState state) {
    List<NodeId> newestFirst =
        found.stream()
            .sorted(Comparator.comparingLong(item -> -item.version()))
            .map(item -> item.value().node())
            .distinct()
            .toList();
    List<NodeId> expired =
        NodeListState.without(newestFirst, state.all()).stream().skip(MAX_REMOVED).toList();
    List<Scan.Item<String, RemovalReceipt>> obsolete =
        found.stream()
            .filter(item ->
                expired.contains(item.value().node())
                    || state.wanted().nodes().contains(item.value().node()))
            .toList();
    return FutureCombinators.each(expired, this::expire)
        .thenCompose(done ->
            FutureCombinators.each(obsolete, item -> receipts.delete(item.key(), item.version())));
  }

  private CompletableFuture<?> expire(NodeId node) {
    return entries()
        .thenCompose(all ->
            FutureCombinators.each(
                all.keySet(),
                id -> change(id, entry -> CatalogTransitions.released(entry, List.of(node)))));
  }
}
