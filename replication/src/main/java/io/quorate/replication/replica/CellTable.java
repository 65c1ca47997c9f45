package io.quorate.replication.replica;

import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.storage.CorruptionException;
import io.quorate.replication.Tag;
import io.quorate.replication.clock.TagClock;
import io.quorate.replication.local.store.Cell;
import io.quorate.replication.local.store.Key;
import io.quorate.replication.local.store.LocalStore;
import io.quorate.replication.local.store.Stored;
import io.quorate.replication.merkle.MerkleTree;
import java.util.BitSet;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;

/**
 * The cells of one replica: a local store in which the newer version stays, with a Merkle tree for
 * each set of nodes that this one replicates with.
 *
 * <p>Versions never go back: whatever arrives, a write, a hint or a repair, is compared first. A
 * forgotten tombstone leaves the {@linkplain #floor floor} behind: a version not above it, of a key
 * that is not held, is too old to be taken from anyone but a replica that still holds it.
 *
 * <p>Belongs to the event loop of its store.
 */
public final class CellTable {
  /** Keys of users have at least one byte; this one holds the floor. */
  static final Key FLOOR = new Key(new byte[0]);

  /** The reason why a replica cannot be compared with others soon after its start. */
  static final String NOT_SUMMARIZED = "the node has started, and still reads its keys";

  /** So many are looked at in some tenths of a millisecond; then others have their turn. */
  static final int KEYS_PER_TURN = 200;

  private final LocalStore store;
  private final TagClock clock;
  private final NodeId self;
  private final MerkleLeafKeyLister keys;
  private Forest forest;
  /** The forest of the topology that is to come, while it is planted. */
  private Planting planting;
  private final Set<Key> damaged = new HashSet<>();
  /** Leaves that may have keys which are deleted or expire. */
  private final BitSet mortal = new BitSet(MerkleTree.LEAVES);
  /** The leaf at which the search for keys to forget continues. */
  private int nextMortal;

  /** The earliest death among the keys that were marked since the last search began. */
  private long firstDeathMillis = Long.MAX_VALUE;

  /** True if listing keys reads the disk. */
  private final boolean isLarge;

  private long floor;
  private BooleanSupplier isCaughtUp = () -> true;

  /** Completes once the forest has all keys. */
  private CompletableFuture<Void> summary = new CompletableFuture<>();

  /** The newest version that was on the disk at the start. */
  private long newestTime;

  private CellTable(LocalStore store, TagClock clock, Topology topology, boolean isLarge) {
    this.store = store;
    this.isLarge = isLarge;
    this.clock = clock;
    this.self = clock.self();
    this.keys = new MerkleLeafKeyLister(store, self, this::topology);
    this.forest = new Forest(topology, self);
  }

  /**
   * A table over {@code store}, which must be open. The future completes on {@code loop}, the
   * store's, which has turns for others until then.
   *
   * @param isLarge whether reading all keys takes so long that the table is used before; until then
   *     it is not {@linkplain #isSummarized summarized}
   */
  public static CompletableFuture<CellTable> over(
      LocalStore store, EventLoop loop, TagClock clock, Topology topology, boolean isLarge) {
    CellTable table = new CellTable(store, clock, topology, isLarge);
    return store
        .read(FLOOR)
        .thenCompose(
            cell -> {
              cell.ifPresent(c -> table.floor = new ByteReader(c.value()).int64());
              table.newestTime = store.newestTime();
              table.summary = table.plant(topology, false, loop).thenRun(table::adopt);
              return isLarge ? CompletableFuture.completedFuture(null) : table.summary;
            })
        .thenApply(ready -> table);
  }

  private CompletableFuture<Void> plant(
      Topology topology, boolean isNewTopology, EventLoop loop) {
    planting = new Planting(this, new Forest(topology, self), isNewTopology, loop);
    return planting.run();
  }

  /** Returns whether all keys are in the summary, so that this replica can be compared with others. */
  boolean isSummarized() {
    return summary.isDone() && !summary.isCompletedExceptionally();
  }

  /** Completes on the loop once this replica can be compared with others. */
  public CompletableFuture<Void> whenSummarized() {
    return summary;
  }

  public LocalStore store() {
    return store;
  }

  public Topology topology() {
    return forest.topology();
  }

  /**
   * Makes ready to go over to {@code next}: summarizes all keys anew, some in each turn of {@code
   * loop}, while the table goes on as it is. Copies that would come to be shared anew, though this
   * node is no source of them, are forgotten: they are of an earlier time, and who has seen all
   * since brings better ones. The future completes on the loop, once that is durable, and fails
   * with {@link RefusedException} if the disk takes no writes.
   */
  public CompletableFuture<Void> prepare(Topology next, EventLoop loop) {
    return summary.thenCompose(done -> plant(next, true, loop));
  }

  /** Goes over to the topology that was prepared. */
  public void adopt() {
    forest = planting.planted();
    planting = null;
  }

  /** Returns whether this node is one of those that share {@code key}. */
  public boolean shares(Key key) {
    return forest.shares(key);
  }

  /** The number of keys on this node that belong to other replicas. */
  public int strayCount() {
    return forest.strays();
  }

  /** The sets of nodes that hold these keys now. */
  List<List<NodeId>> straySets() {
    return forest.straySets();
  }

  /** The nodes that hold these keys now. */
  public Set<NodeId> strayOwners() {
    return forest.strayOwners();
  }

  /**
   * Forgets some of the keys of which this node is no replica.
   *
   * @param from the leaf of the tree to begin with
   * @return the leaf to go on with; behind the last one if there are none left. Fails with {@link
   *     RefusedException} if the store takes no writes
   */
  public CompletableFuture<Integer> dropStrays(int from) {
    if (forest.strays() == 0) {
      forest.releaseStrays();
      return CompletableFuture.completedFuture(MerkleTree.LEAVES);
    }
    int end = rangeEnd(from, KEYS_PER_TURN);
    return keys.all(from, end)
        .thenCompose(
            listed -> {
              List<Key> strays =
                  listed.stream().map(Stored::key).filter(key -> !shares(key)).toList();
              return keys.forEachFound(strays, this::drop);
            })
        .thenApply(dropped -> end);
  }

  /** Forgets a copy that counts for nothing; the floor stays. Returns when that is durable. */
  long drop(Key key) {
    Tag before = tagOf(key);
    if (before.isNone()) {
      return 0;
    }
    long sequence = store.forget(key);
    damaged.remove(key);
    summarize(key, before, Tag.NONE);
    return sequence;
  }

  /** The number of keys, including deleted ones that are not forgotten. */
  public int size() {
    return store.size() - (floor > 0 ? 1 : 0);
  }

  /** Returns whether this disk holds anything, or has. */
  public boolean isUsed() {
    return store.size() > 0;
  }

  /**
   * Versions of forgotten keys are not above it. Keys are forgotten once they are older than clocks may
   * differ: a floor above that comes from a clock that has been set back.
   */
  public long floor() {
    long oldestMillis = Math.max(0, clock.wallMillis() - clock.maxDriftMillis());
    return Math.min(floor, Tag.timeOf(oldestMillis));
  }

  /** The time of the newest version that this disk had held when the table was opened. */
  long newestTimeAtStart() {
    return newestTime;
  }

  /** The version held of {@code key}. */
  public Tag tagOf(Key key) {
    return store.find(key).map(Stored::tag).orElse(Tag.NONE);
  }

  /**
   * Takes over the floor of a peer, from which this replica has its cells.
   *
   * @return the sequence at which it is durable
   * @throws RefusedException if the store takes no writes
   */
  public long raiseFloor(long floor) {
    if (floor <= this.floor) {
      return store.sequenceOf(FLOOR);
    }
    byte[] bytes = new ByteWriter(Long.BYTES).int64(floor).toByteArray();
    long sequence = store.put(FLOOR, Cell.value(new Tag(Math.max(1, floor), self, 0), 0, bytes));
    this.floor = floor;
    return sequence;
  }

  /** Finds the stored entry of {@code key}. */
  public Optional<Stored> find(Key key) {
    return store.find(key);
  }

  /** Returns whether the version came from a place too long ago to be trusted. */
  public boolean isTooOld(Key key, Tag tag) {
    return tag.time() <= floor
        && Math.abs(tag.millis() - clock.wallMillis()) > clock.maxDriftMillis()
        && store.find(key).isEmpty();
  }

  /**
   * Keeps {@code cell} if it is newer than what is held.
   *
   * @return the sequence at which it, or what is newer, is durable
   * @throws io.quorate.core.RefusedException if the store takes no writes
   */
  public long keep(Key key, Cell cell) {
    Optional<Stored> held = store.find(key);
    int order = held.map(h -> cell.tag().compareTo(h.tag())).orElse(1);
    boolean wins =
        order > 0
            || order == 0 && (damaged.contains(key) || cell.isTombstone() && !held.get().isTombstone());
    if (!wins) {
      return store.sequenceOf(key);
    }
    Tag before = held.map(Stored::tag).orElse(Tag.NONE);
    clock.accepted(cell.tag(), before);
    long sequence = store.put(key, cell);
    damaged.remove(key);
    summarize(key, before, cell.tag());
    markMortal(key, deathMillis(cell.tag(), cell.isTombstone(), cell.expiryMillis()));
    return sequence;
  }

  /**
   * Takes a cell that arrives from a peer: kept if it is newer, unless it is a deletion or expiry
   * that was forgotten here.
   */
  public CompletableFuture<Long> arrive(Key key, Cell cell) {
    if (!isWelcome(key, cell)) {
      return CompletableFuture.completedFuture(0L);
    }
    try {
      return CompletableFuture.completedFuture(keep(key, cell));
    } catch (RefusedException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  /**
   * Returns whether this replica accepts a peer's cell. It refuses a deletion or expiry that it may
   * have purged already. While it is still receiving the key, it accepts any cell, because its
   * floor does not cover that key yet.
   */
  public boolean isWelcome(Key key, Cell cell) {
    return !isDead(cell.isTombstone(), cell.expiryMillis())
        || !isTooOld(key, cell.tag())
        || !isCaughtUp.getAsBoolean()
        || !topology().isSource(self, key.bytes());
  }

  /** Sets the condition that tells whether this replica has caught up. */
  void caughtUpWhile(BooleanSupplier condition) {
    isCaughtUp = condition;
  }

  /**
   * Returns whether a cell is a tombstone, or expired so long ago that it is absent by every clock.
   */
  private boolean isDead(boolean isTombstone, long expiryMillis) {
    return isTombstone
        || expiryMillis != 0 && expiryMillis < clock.wallMillis() - clock.maxDriftMillis();
  }

  /**
   * Returns whether {@code cell} is a tombstone, or expired so long ago that it is absent by every
   * clock.
   */
  public boolean isDead(Cell cell) {
    return isDead(cell.isTombstone(), cell.expiryMillis());
  }

  /** As {@link #isDead(Cell)}, without the value. */
  boolean isDead(Stored held) {
    return isDead(held.isTombstone(), held.expiryMillis());
  }

  /**
   * Forgets a deletion or expiry that all replicas have held.
   *
   * @return the sequence at which that is durable
   * @throws RefusedException if the store takes no writes
   */
  long forget(Key key) {
    store.find(key).ifPresent(held -> raiseFloor(held.tag().time()));
    return drop(key);
  }

  /**
   * The durable cell of {@code key}, including its value. If its bytes are damaged the future fails
   * with {@link CorruptionException} and the key is to be repaired.
   */
  public CompletableFuture<Optional<Cell>> read(Key key) {
    CompletableFuture<Optional<Cell>> result = new CompletableFuture<>();
    store.whenFound(
        key, () -> store.whenDurable(store.sequenceOf(key), () -> readDurable(key, result)));
    return result;
  }

  private void readDurable(Key key, CompletableFuture<Optional<Cell>> result) {
    store
        .read(key)
        .whenComplete(
            (cell, failure) -> {
              if (failure == null) {
                result.complete(cell);
              } else {
                damaged.add(key);
                result.completeExceptionally(failure);
              }
            });
  }

  private void summarize(Key key, Tag before, Tag after) {
    forest.put(key, before, after);
    if (planting != null) {
      planting.put(key, before, after);
    }
  }

  /** The sets of nodes that share keys with this one. */
  Set<List<NodeId>> sets() {
    return forest.sets();
  }

  /** The trees with keys that are shared with {@code node}, by set of nodes. */
  Map<List<NodeId>, MerkleTree> sharedWith(NodeId node) {
    return forest.sharedWith(node);
  }

  /** The sets that include {@code node} too. */
  List<List<NodeId>> setsWith(NodeId node) {
    return forest.sets().stream().filter(set -> set.contains(node)).toList();
  }

  /** The number of keys shared with {@code set}. */
  int sizeOf(List<NodeId> set) {
    return forest.treeOf(set).size();
  }

  /** The summary of what is shared with {@code set}. */
  MerkleTree treeOf(List<NodeId> set) {
    return forest.treeOf(set);
  }

  /** The end of a range of leaves from {@code from} on that has about {@code count} keys. */
  public int rangeEnd(int from, int count) {
    return Forest.rangeEnd(from, count, store.size());
  }

  /** The keys by leaf. */
  MerkleLeafKeyLister keys() {
    return keys;
  }

  /**
   * Forgets some of the tombstones and expired cells that every replica is known to hold.
   *
   * @param heldByAll tells for a set the sequence up to which all its members hold what this one
   *     does
   * @param minAgeMillis only those whose tags, and expiries, are older
   * @return the number of keys that were looked at; 0 once all have been
   */
  CompletableFuture<Integer> forgetDead(HeldByAll heldByAll, long minAgeMillis) {
    int from = mortal.nextSetBit(nextMortal);
    if (from < 0 || !store.takesDeletions()) {
      if (from >= 0) {
        // The remaining keys were not marked again.
        firstDeathMillis = Long.MIN_VALUE;
      }
      nextMortal = 0;
      return CompletableFuture.completedFuture(0);
    }
    long beforeMillis = clock.wallMillis() - minAgeMillis;
    if (nextMortal == 0) {
      if (isLarge && firstDeathMillis >= beforeMillis) {
        return CompletableFuture.completedFuture(0);
      }
      firstDeathMillis = Long.MAX_VALUE;
    }
    int end = rangeEnd(from, KEYS_PER_TURN);
    mortal.clear(from, end);
    nextMortal = end;
    return keys.all(from, end)
        .thenCompose(
            listed -> {
              listed.forEach(this::markMortal);
              List<Key> dead =
                  listed.stream()
                      .filter(held -> isDeadSince(held, beforeMillis))
                      .map(Stored::key)
                      .toList();
              return keys.forEachFound(dead, key -> forgetIfDead(key, heldByAll, beforeMillis))
                  .thenApply(done -> 1 + listed.size());
            })
        .whenComplete(
            (looked, failure) -> {
              if (failure != null) {
                mortal.set(from, end);
                firstDeathMillis = Long.MIN_VALUE;
              }
            });
  }

  /** Returns whether a key may be deleted or expiring, apart from those being examined. */
  boolean hasMortalKeys() {
    return !mortal.isEmpty();
  }

  private static boolean isDeadSince(Stored held, long beforeMillis) {
    return deathMillis(held.tag(), held.isTombstone(), held.expiryMillis()) < beforeMillis;
  }

  /** The time of a version's deletion or expiry; {@link Long#MAX_VALUE} if it has neither. */
  private static long deathMillis(Tag tag, boolean isTombstone, long expiryMillis) {
    if (isTombstone) {
      return tag.millis();
    }
    return expiryMillis == 0 ? Long.MAX_VALUE : Math.max(tag.millis(), expiryMillis);
  }

  private void forgetIfDead(Key key, HeldByAll heldByAll, long beforeMillis) {
    Optional<Stored> dead = store.find(key).filter(held -> isDeadSince(held, beforeMillis));
    if (dead.isEmpty()) {
      return;
    }
    if (isHeldByAll(key, heldByAll)) {
      forget(key);
    } else if (!store.isWritable()) {
      // No comparison may succeed before there is room, so the expired value must go first.
      keep(key, Cell.tombstone(dead.get().tag()));
    }
  }

  /** Notes that a key may have to be forgotten some time. */
  void markMortal(Stored held) {
    markMortal(held.key(), deathMillis(held.tag(), held.isTombstone(), held.expiryMillis()));
  }

  private void markMortal(Key key, long deathMillis) {
    if (deathMillis < Long.MAX_VALUE) {
      mortal.set(MerkleTree.leafOf(key.hash()));
      firstDeathMillis = Math.min(firstDeathMillis, deathMillis);
    }
  }

  /** Up to which sequence of this store all members of a set hold what this one does. */
  interface HeldByAll {
    long sequence(List<NodeId> set);
  }

  private boolean isHeldByAll(Key key, HeldByAll heldByAll) {
    long sequence = store.sequenceOf(key);
    return sequence <= heldByAll.sequence(topology().setOf(key.bytes()));
  }
}
