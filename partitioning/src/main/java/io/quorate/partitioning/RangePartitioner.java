package io.quorate.partitioning;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * Maps ordered keys to nodes by ranges, so that neighbouring keys stay together and can be scanned
 * in order.
 *
 * <p>The ranges cover every key, without gap or overlap: the first is unbounded below, the last
 * above, each begins where the one before it ends. An immutable value like {@link Partitioner}: a
 * change yields a new one, with what must move. A lookup is a binary search; a change costs
 * O(ranges). Keys handed in are copied, keys handed out are copies.
 *
 * <p>Ranges cannot split the load of a single hot key; use {@link BoundedLoad} or more copies.
 *
 * @param <K> the keys: {@code byte[]} or {@code Long}
 */
public abstract sealed class RangePartitioner<K, N>
    permits ByteRangePartitioner, LongRangePartitioner {
  private static final int MAX_RETRIES = 64;

  /**
   * A piece of a scan.
   *
   * @param range the keys, within one range, and their owner
   * @param epoch that of the placement that it was cut from
   */
  public record Slice<K, N>(KeyRange<K, N> range, long epoch) {}

  /** The owner of each range, in order of keys; one more than there are bounds. */
  final List<N> owners;
  final Function<? super N, String> id;
  private final long epoch;

  RangePartitioner(List<N> owners, Function<? super N, String> id, long epoch) {
    this.owners = List.copyOf(owners);
    this.id = id;
    this.epoch = epoch;
  }

  static <N> void requireIds(List<N> owners, Function<? super N, String> id) {
    PlacementException.present(id, "id");
    for (N owner : owners) {
      PlacementException.present(id.apply(owner), "id of " + owner);
    }
  }

  /** The index of the range that holds the key: how many bounds are at or below it. */
  abstract int indexOf(K key);

  /** The key at which the range {@code index + 1} begins. */
  abstract K bound(int index);

  abstract int compare(K a, K b);

  /** Returns whether no key is below this one. */
  abstract boolean isLowest(K key);

  /** The key that follows immediately, if there is one. */
  abstract Optional<K> following(K key);

  /** The same ranges with other owners. */
  abstract RangePartitioner<K, N> withOwners(List<N> owners, long epoch);

  /** One range more: {@code bound} becomes that of {@code index}. */
  abstract RangePartitioner<K, N> withBound(int index, K bound, List<N> owners, long epoch);

  /** One range less. */
  abstract RangePartitioner<K, N> withoutBound(int index, List<N> owners, long epoch);

  abstract byte[] keyBytes(K key);

  /** The owner of the key. */
  public final N ownerOf(K key) {
    return owners.get(indexOf(key));
  }

  /** The range that holds the key. */
  public final KeyRange<K, N> rangeOf(K key) {
    return range(indexOf(key));
  }

  /** All ranges in order of keys. */
  public final List<KeyRange<K, N>> ranges() {
    List<KeyRange<K, N>> ranges = new ArrayList<>(owners.size());
    for (int i = 0; i < owners.size(); i++) {
      ranges.add(range(i));
    }
    return List.copyOf(ranges);
  }

  /** The number of ranges. */
  public final int size() {
    return owners.size();
  }

  /** The number of changes that led here, from 1. */
  public final long epoch() {
    return epoch;
  }

  /** A digest of bounds and owners (not of the epoch): equal for equal placements. */
  public final long fingerprint() {
    return RangeFormat.fingerprint(this);
  }

  /**
   * Returns whether this placement replaces {@code other} wherever both are known, as in {@link
   * Partitioner#supersedes}: the later epoch, or of two changes made at once the larger
   * fingerprint.
   */
  public final boolean supersedes(RangePartitioner<K, N> other) {
    return epoch != other.epoch
        ? epoch > other.epoch
        : Long.compareUnsigned(fingerprint(), other.fingerprint()) > 0;
  }

  /** This placement as bytes, with a version and a checksum. */
  public final byte[] encode() {
    return RangeFormat.encode(this);
  }

  /**
   * Splits the range that holds {@code at}: keys from {@code at} on go to {@code upper}.
   *
   * @throws PlacementException if a range begins at {@code at} already
   */
  public final RangeChange<K, N> split(K at, N upper) {
    PlacementException.present(at, "at");
    requireIds(List.of(PlacementException.present(upper, "upper")), id);
    int index = indexOf(at);
    boolean first = index == 0 ? isLowest(at) : compare(bound(index - 1), at) == 0;
    PlacementException.require(!first, "at", show(at), "must not be the first key of a range");
    List<N> nextOwners = new ArrayList<>(owners);
    nextOwners.add(index + 1, upper);
    RangePartitioner<K, N> after = withBound(index, at, nextOwners, nextEpoch());
    return change(after, after.range(index + 1), owners.get(index), upper);
  }

  /**
   * Merges the range that begins at {@code at} into the one before it, whose owner keeps both.
   *
   * @throws PlacementException if no range begins at {@code at}
   */
  public final RangeChange<K, N> merge(K at) {
    PlacementException.present(at, "at");
    int index = indexOf(at);
    PlacementException.require(index > 0 && compare(bound(index - 1), at) == 0, "at",
        show(at), "must be the first key of a range that has one before it");
    List<N> nextOwners = new ArrayList<>(owners);
    nextOwners.remove(index);
    return change(withoutBound(index - 1, nextOwners, nextEpoch()), range(index),
        owners.get(index), owners.get(index - 1));
  }

  /** Gives the range that holds {@code key} to another node. */
  public final RangeChange<K, N> move(K key, N to) {
    PlacementException.present(key, "key");
    requireIds(List.of(PlacementException.present(to, "to")), id);
    return moveRange(indexOf(key), to);
  }

  final RangeChange<K, N> moveRange(int index, N to) {
    List<N> nextOwners = new ArrayList<>(owners);
    nextOwners.set(index, to);
    return change(withOwners(nextOwners, nextEpoch()), range(index), owners.get(index), to);
  }

  private long nextEpoch() {
    return MemberPlacement.epochAfter(epoch);
  }

  private RangeChange<K, N> change(
      RangePartitioner<K, N> after, KeyRange<K, N> range, N from, N to) {
    boolean stays = id.apply(from).equals(id.apply(to));
    return new RangeChange<>(this, after, stays ? List.of()
        : List.of(new RangeMove<>(new KeyRange<>(range.from(), range.to(), from), to)));
  }

  /**
   * The pieces of {@code [from, to)} in order of keys, each within one range.
   *
   * @throws PlacementException if {@code to} is below {@code from}
   */
  public final List<KeyRange<K, N>> slices(K from, K to) {
    PlacementException.require(compare(from, to) <= 0, "to", show(to), "must not be below from");
    List<KeyRange<K, N>> slices = new ArrayList<>();
    K at = from;
    for (int index = indexOf(from); compare(at, to) < 0; index++) {
      KeyRange<K, N> slice = slice(index, at, to);
      slices.add(slice);
      at = slice.to().orElseThrow();
    }
    return slices;
  }

  /** The part of a range that begins at {@code at} and ends at {@code to} at the latest. */
  private KeyRange<K, N> slice(int index, K at, K to) {
    boolean endsBefore = index < owners.size() - 1 && compare(bound(index), to) < 0;
    return KeyRange.of(at, endsBefore ? bound(index) : to, owners.get(index));
  }

  /**
   * Visits the keys {@code [from, to)} once and in order while the placement may change: each piece
   * is taken from the placement in force when its turn comes. If the visitor finds that a piece was
   * routed by a stale epoch, and says so by {@link StaleEpochException}, the piece is split again
   * by the newer placement.
   *
   * @param live gives the placement in force
   * @param visitor takes each piece, with the epoch to send along
   * @throws StaleEpochException if a piece was refused 64 times in a row
   */
  public static <K, N> void visit(
      Supplier<? extends RangePartitioner<K, N>> live,
      K from,
      K to,
      Consumer<Slice<K, N>> visitor) {
    K at = from;
    int retries = 0;
    while (live.get().compare(at, to) < 0) {
      RangePartitioner<K, N> current = live.get();
      KeyRange<K, N> slice = current.slice(current.indexOf(at), at, to);
      try {
        visitor.accept(new Slice<>(slice, current.epoch));
        at = slice.to().orElseThrow();
        retries = 0;
      } catch (StaleEpochException e) {
        if (++retries == MAX_RETRIES) {
          throw e;
        }
      }
    }
  }

  private KeyRange<K, N> range(int index) {
    return new KeyRange<>(
        index == 0 ? Optional.empty() : Optional.of(bound(index - 1)),
        index == owners.size() - 1 ? Optional.empty() : Optional.of(bound(index)),
        owners.get(index));
  }

  /** Checks that ranges cover all keys in order and returns the bounds between them. */
  static <K, N> List<K> requireCover(List<KeyRange<K, N>> ranges,
      Comparator<K> order, Function<K, String> show) {
    PlacementException.require(!ranges.isEmpty(), "ranges", "none", "must have one");
    List<K> bounds = new ArrayList<>();
    Optional<K> end = Optional.empty();
    for (int i = 0; i < ranges.size(); i++) {
      KeyRange<K, N> range = ranges.get(i);
      if (i == 0) {
        PlacementException.require(range.from().isEmpty(), "ranges",
            range.from().map(show).orElse(""), "must begin without a lower bound");
      } else {
        K from = range.from().orElseThrow(() -> new PlacementException(
            "ranges", "an unbounded range", "must be unbounded below in the first range only"));
        K expected = end.orElseThrow(() -> new PlacementException(
            "ranges", "an unbounded range", "must be unbounded above in the last range only"));
        int gap = order.compare(from, expected);
        PlacementException.require(gap == 0, "ranges", show.apply(from),
            "must have no " + (gap > 0 ? "gap" : "overlap") + " at " + show.apply(expected));
        bounds.add(from);
      }
      end = range.to();
      boolean forward = range.from().isEmpty() || end.isEmpty()
          || order.compare(range.from().get(), end.get()) < 0;
      PlacementException.require(forward, "ranges", end.map(show).orElse(""),
          "must end after they begin");
    }
    PlacementException.require(end.isEmpty(), "ranges", end.map(show).orElse(""),
        "must end without an upper bound");
    return bounds;
  }

  abstract String show(K key);

  @Override
  public final String toString() {
    return getClass().getSimpleName() + "[ranges=" + size() + ", epoch=" + epoch + "]";
  }
}
