package io.quorate.consensus.replica;

import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import io.quorate.core.rights.RequiredRight;
import java.util.Collection;
import java.util.List;
import java.util.Optional;

/**
 * The key codec of a store that this library uses for itself. A client that is opened with such a
 * codec completes its futures and calls its watchers on event loops. A replica reports the changes
 * of its keys to the codec, on the thread that applies commands; these methods must be quick.
 */
public interface InternalKeyCodec extends Codec<byte[]> {
  @Override
  default void write(ByteWriter out, byte[] key) {
    out.bytes(key);
  }

  @Override
  default byte[] read(ByteReader in) {
    return in.bytes(in.remaining());
  }

  /** The library never changes a key, so it needs no copy. */
  @Override
  default byte[] encode(byte[] key) {
    return key;
  }

  /** Reports that {@code key} has a new value, which can be read only during this call. */
  default void written(byte[] key, ByteReader value, long version) {}

  /** Reports that {@code key} has no value any more. */
  default void deleted(byte[] key) {}

  /**
   * Reports that a snapshot has replaced all keys. If a prefix is returned, the replica reports
   * keys as {@link #written}: all of them if they are in the heap, otherwise those with the prefix
   * and those that were {@link #pending}.
   */
  default Optional<byte[]> restored() {
    return Optional.empty();
  }

  /** The few keys that a replica on disk must report after it has restored the present state. */
  default Collection<byte[]> pending() {
    return List.of();
  }

  /**
   * Returns all keys that can exist in {@code [from, to)} in ascending order, if they are few. A
   * store on disk finds single keys faster than a range.
   *
   * @return an empty list if the keys are unknown
   */
  default List<byte[]> enumerate(byte[] from, byte[] to) {
    return List.of();
  }

  /** The rights to read {@code key}, or all keys with that prefix unless {@code whole}. */
  default List<RequiredRight> toRead(String group, byte[] key, boolean whole) {
    return List.of(RequiredRight.toRead("store/" + group));
  }

  /** The rights that {@code peer} needs to write {@code value}, which is empty for a deletion. */
  default List<RequiredRight> toWrite(
      String group, NodeId peer, byte[] key, Optional<byte[]> value) {
    return toRead(group, key, true).stream()
        .map(need -> RequiredRight.toWrite(need.target()))
        .toList();
  }

  /** The length of the prefix that all keys of the target of {@code key} have; 0 if none. */
  default int prefixBytes(byte[] key) {
    return 0;
  }

  /** Returns whether the keys include the membership. */
  default boolean holdsNodes() {
    return false;
  }

  /** Returns whether {@code key} describes the present cluster, so that backups leave it out. */
  default boolean isBound(byte[] key) {
    return false;
  }
}
