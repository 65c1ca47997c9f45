package io.quorate.partitioning;

import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.function.Function;

/**
 * Maps every key to the nodes that own it.
 *
 * <p>An immutable value: a lookup reads arrays that never change, takes no lock and may run on any
 * number of threads. A change of membership yields a new partitioner with the next epoch, and the
 * exact list of what moves. To publish changes to readers use {@link LivePlacement}.
 *
 * <p>Keys are hashed by {@link #keyHash()}; a caller that already has the hash can pass it instead.
 * Two partitioners with equal {@linkplain #fingerprint fingerprints} place every key alike.
 *
 * <p>Which strategy: {@link SlotTable} if the placement can be replicated or gossiped as a value
 * (it has history), {@link ConsistentHashRing} if every client must compute it from the membership
 * list alone, {@link RendezvousPartitioner} for up to some 16 nodes, {@link JumpPartitioner} for
 * numbered shards that only grow, {@link MaglevPartitioner} for even stateless spread at the price
 * of some surplus moves, {@link HashPartitioner} for comparison.
 *
 * <p>When a node leaves, Maglev and modulo hashing may replace several owners of a key. Jump,
 * rendezvous and modulo hashing allocate memory and need O(members) time if a key has several
 * owners.
 *
 * <p>A partitioner has at most 65,535 members. If keys have several owners, a change may move more
 * keys than the minimum, and a node that is listed under two ids is refused.
 */
public interface Partitioner<N> {
  /** The first owner of the keys with this hash. */
  N ownerOfHash(long hash);

  /**
   * Writes the owners of the keys with this hash to {@code out}, the first owner first: distinct
   * nodes, in distinct zones while there are enough. Allocates nothing for tables (slots, ring,
   * Maglev).
   *
   * @return how many were written: {@link #replicas()}, or {@code out.length} if that is less
   */
  int ownersOfHash(long hash, N[] out);

  /** The owners of the keys with this hash, the first owner first. */
  List<N> ownersOfHash(long hash);

  /**
   * The first {@code count} owners of the keys with this hash, or all members with weight if there
   * are fewer. A ring answers for any count, and needs O(points) time at worst for more than {@link
   * #replicas()} owners.
   *
   * @throws PlacementException if {@code count} is below 1, or if it exceeds the replicas that the
   *     options of another strategy ask for
   * @since 0.5.0
   */
  default List<N> firstOwnersOfHash(long hash, int count) {
    int most = replicas() + missingReplicas();
    PlacementException.require(count >= 1, "count", count, "must be at least 1");
    PlacementException.require(count <= most, "count", count,
        "must be at most the " + most + " owners that withReplicas has set");
    List<N> owners = ownersOfHash(hash);
    return owners.subList(0, Math.min(count, owners.size()));
  }

  /**
   * The range around {@code hash} in which all hashes have the same owners. Neighbouring ranges may
   * have the same owners too. Tables (slots, ring, Maglev) have ranges; the result is empty for
   * strategies that scatter keys.
   */
  default Optional<HashRange> rangeOf(long hash) {
    return Optional.empty();
  }

  /** The hash that places keys. */
  KeyHash keyHash();

  /** The members in the order that the strategy keeps: by id, except for numbered shards. */
  List<Member<N>> members();

  /** The number of owners of each key. */
  int replicas();

  /** The number of requested owners that are missing, since too few members have weight. */
  int missingReplicas();

  /** The number of changes that led here, from 1. */
  long epoch();

  /**
   * A digest of everything that decides a lookup (not of the epoch): equal for equal placements, in
   * eight bytes.
   */
  long fingerprint();

  /**
   * This placement with one more member.
   *
   * @throws PlacementException if the id is taken
   */
  RebalancePlan<N> with(Member<N> member);

  /**
   * This placement with one more node, of weight 1 and without a zone. A name is its own id. Other
   * nodes get theirs from the function with which their {@linkplain ConsistentHashRing#of(Collection,
   * Function) ring} was created.
   *
   * @throws PlacementException if the id is taken, or there is no such function
   * @since 0.5.0
   */
  default RebalancePlan<N> with(N node) {
    return with(Member.of(node, Member.nameOf(node)));
  }

  /**
   * This placement without a member.
   *
   * @throws PlacementException if there is no such member, or no other with weight
   */
  RebalancePlan<N> without(String id);

  /**
   * This placement with another weight for a member; 0 drains it.
   *
   * @throws PlacementException if there is no such member, or none with weight would remain
   */
  RebalancePlan<N> reweight(String id, double weight);

  /**
   * This placement with exactly these members, such as a list from service discovery: one change,
   * however many have come, gone, or got another weight or zone. If none has, the epoch stays, and
   * lookups return the new node objects. Numbered shards keep their numbers, whatever the order of
   * the list.
   *
   * @throws PlacementException if no member has weight or ids repeat
   */
  default RebalancePlan<N> withMembers(Collection<Member<N>> members) {
    return RebalancePlan.own(this, "placement").withMembers(members);
  }

  /**
   * Returns whether this placement replaces {@code other} wherever both are known: it has the later
   * epoch or, where two changes were made at once, the larger fingerprint. All nodes that pass
   * placements on and keep the one that replaces the others end with the same one.
   */
  default boolean supersedes(Partitioner<N> other) {
    return epoch() != other.epoch()
        ? epoch() > other.epoch()
        : Long.compareUnsigned(fingerprint(), other.fingerprint()) > 0;
  }

  /** This placement as bytes, with a version and a checksum; the secret seed is in them. */
  byte[] encode();

  /**
   * The placement that {@link #encode()} wrote.
   *
   * @param node gives the node for an id
   * @throws MalformedPlacementException if the bytes are truncated, altered or of a newer version
   */
  static <N> Partitioner<N> decode(byte[] encoded, Function<String, ? extends N> node) {
    return PlacementFormat.decode(encoded, node);
  }

  /** The first owner of a text key. */
  default N ownerOf(CharSequence key) {
    return ownerOfHash(keyHash().hash(key));
  }

  /** The first owner of a byte-string key. */
  default N ownerOf(byte[] key) {
    return ownerOfHash(keyHash().hash(key));
  }

  /** The first owner of a numeric key (not of a hash). */
  default N ownerOf(long key) {
    return ownerOfHash(keyHash().hash(key));
  }

  /** The owners of a text key, the first owner first. */
  default List<N> ownersOf(CharSequence key) {
    return ownersOfHash(keyHash().hash(key));
  }

  /** The owners of a byte-string key, the first owner first. */
  default List<N> ownersOf(byte[] key) {
    return ownersOfHash(keyHash().hash(key));
  }

  /** The owners of a numeric key (not of a hash), the first owner first. */
  default List<N> ownersOf(long key) {
    return ownersOfHash(keyHash().hash(key));
  }

  /**
   * The first owner of a UUID.
   *
   * @since 0.5.0
   */
  default N ownerOf(UUID key) {
    return ownerOfHash(keyHash().hash(key));
  }

  /**
   * The owners of a UUID, the first owner first.
   *
   * @since 0.5.0
   */
  default List<N> ownersOf(UUID key) {
    return ownersOfHash(keyHash().hash(key));
  }

  /**
   * The first {@code count} owners of a text key; see {@link #firstOwnersOfHash}.
   *
   * @since 0.5.0
   */
  default List<N> ownersOf(CharSequence key, int count) {
    return firstOwnersOfHash(keyHash().hash(key), count);
  }

  /**
   * The first {@code count} owners of a byte-string key; see {@link #firstOwnersOfHash}.
   *
   * @since 0.5.0
   */
  default List<N> ownersOf(byte[] key, int count) {
    return firstOwnersOfHash(keyHash().hash(key), count);
  }

  /**
   * The first {@code count} owners of a numeric key; see {@link #firstOwnersOfHash}.
   *
   * @since 0.5.0
   */
  default List<N> ownersOf(long key, int count) {
    return firstOwnersOfHash(keyHash().hash(key), count);
  }

  /**
   * The first {@code count} owners of a UUID; see {@link #firstOwnersOfHash}.
   *
   * @since 0.5.0
   */
  default List<N> ownersOf(UUID key, int count) {
    return firstOwnersOfHash(keyHash().hash(key), count);
  }
}
