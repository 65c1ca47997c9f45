package io.quorate.replication.checkpoint;

import static io.quorate.core.codec.format.Formats.NODE;
import static io.quorate.core.codec.format.Formats.TEXT;
import static io.quorate.core.codec.format.Formats.VARINT;
import static io.quorate.core.codec.format.Formats.VARLONG;
import static io.quorate.core.codec.format.Formats.field;
import static io.quorate.core.codec.format.Formats.record;
import static io.quorate.core.codec.format.Formats.varint;
import static java.lang.invoke.MethodHandles.lookup;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import io.quorate.core.codec.format.Formats;
import java.util.ArrayList;
import java.util.List;

/**
 * The messages between checkpoint stores.
 *
 * <pre>
 * 1 byte    version, 1
 * 1 byte    kind: 1 List, 2 Begin, 3 Chunk, 4 Commit, 5 Describe, 6 Fetch, 7 Pin, 8 Unpin,
 *           9 Collect, 10 Delete, 11 IsSpare;
 *           from protocol level 4: 13 Keep, 14 Deletions, 15 Batch, 16 Learn
 * varint, text   sequence and origin (not in List, Collect, IsSpare, Deletions, Batch and Learn)
 * Chunk:    text shard, varint offset, then the bytes to the end
 * Fetch:    text shard, varint offset, varint most bytes
 * Commit, Delete:   the manifest to the end
 * Pin, Unpin:    text holder
 * Keep:     varint most holders
 * Deletions, Learn:   varint known version
 * Batch:    varint count, then each Chunk or Fetch with its varint length
 * </pre>
 *
 * <p>Kind 12 is no longer used.
 */
sealed interface CheckpointMessage {
  /** List the checkpoints. Answered by a count and the ids, then each pinned id with its holder. */
  record ListAll() implements CheckpointMessage {}

  /** Make room for a copy. Answered by one byte: whether it is there already. */
  record Begin(CheckpointId id) implements CheckpointMessage {}

  /** A piece of a shard. Answered by nothing once written. */
  record Chunk(CheckpointId id, String shard, long offset, byte[] bytes)
      implements CheckpointMessage {}

  /** All pieces were sent: verify and commit. Answered by nothing once durable. */
  record Commit(CheckpointInfo info) implements CheckpointMessage {}

  /** Describe this checkpoint. Answered by its manifest. */
  record Describe(CheckpointId id) implements CheckpointMessage {}

  /** Give a piece of a shard. Answered by its bytes. */
  record Fetch(CheckpointId id, String shard, long offset, int maxBytes)
      implements CheckpointMessage {}

  /** Pin a checkpoint, for a holder or with an empty name. Answered by nothing once durable. */
  record Pin(CheckpointId id, String holder) implements CheckpointMessage {}

  /** Remove the pin of a holder, or any pin for an empty name. Answered by nothing. */
  record Unpin(CheckpointId id, String holder) implements CheckpointMessage {}

  /** Delete the checkpoints that need not be kept. Answered by nothing. */
  record Collect() implements CheckpointMessage {}

  /** Delete this checkpoint, unless its id has other contents by now. Answered by nothing. */
  record Delete(CheckpointInfo info) implements CheckpointMessage {}

  /** Answered by one byte: whether no application has ever opened the store on the node. */
  record IsSpare() implements CheckpointMessage {}

  /**
   * Fetch this checkpoint from the sender, and become a holder unless the store has {@code
   * maxHolders}. Answered within a second by one byte, whether the copy is durable, and a varint
   * with the bytes that have arrived. The sender repeats the request until then.
   */
  record Keep(CheckpointId id, int maxHolders) implements CheckpointMessage {}

  /** Answered by the varint version and the bytes of a newer {@link DeletionRecord}, if any. */
  record Deletions(long knownVersion) implements CheckpointMessage {}

  /** Answered once the receiver knows at least this version of the {@link DeletionRecord}. */
  record Learn(long version) implements CheckpointMessage {}

  /** The chunks or fetches of several small shards. Answered by their joined answers. */
  record Batch(List<CheckpointMessage> parts) implements CheckpointMessage {
    static final int MAX_PARTS = 128;

    /** The most bytes that the ids, names and offsets of all parts take. */
    static final int MAX_OVERHEAD_BYTES = 32 << 10;
  }

  int MAX_FETCH_BYTES = 8 << 20;

  /** The form of an id in messages and records. */
  Codec<CheckpointId> ID = record(lookup(), CheckpointId.class, VARLONG, NODE);

  /** The table above. */
  Codec<CheckpointMessage> CODEC = describe();

  private static Codec<CheckpointMessage> describe() {
    Codec<CheckpointInfo> manifest =
        field(
            (out, info) -> {
              ID.write(out, info.id());
              ManifestCodec.INSTANCE.write(out, info);
            },
            in -> {
              ID.read(in);
              return ManifestCodec.INSTANCE.read(in);
            });
    Codec<List<CheckpointMessage>> parts =
        field(CheckpointMessage::writeParts, CheckpointMessage::readParts);
    return Formats.<CheckpointMessage>messages(lookup(), 1, "checkpoint message")
        .kind(1, ListAll.class)
        .kind(2, Begin.class, ID)
        .kind(3, Chunk.class, ID, TEXT, VARLONG, Codec.BYTES)
        .kind(4, Commit.class, manifest)
        .kind(5, Describe.class, ID)
        .kind(6, Fetch.class, ID, TEXT, VARLONG, varint(MAX_FETCH_BYTES, "bytes"))
        .kind(7, Pin.class, ID, TEXT)
        .kind(8, Unpin.class, ID, TEXT)
        .kind(9, Collect.class)
        .kind(10, Delete.class, manifest)
        .kind(11, IsSpare.class)
        .kind(13, Keep.class, ID, VARINT)
        .kind(14, Deletions.class, VARLONG)
        .kind(15, Batch.class, parts)
        .kind(16, Learn.class, VARLONG);
  }

  private static void writeParts(ByteWriter out, List<CheckpointMessage> parts) {
    out.varint(parts.size());
    parts.forEach(part -> out.block(CODEC.encode(part)));
  }

  private static List<CheckpointMessage> readParts(ByteReader in) {
    List<CheckpointMessage> parts = new ArrayList<>();
    long fetchedBytes = 0;
    for (int left = in.varint(Batch.MAX_PARTS, "parts"); left > 0; left--) {
      byte[] part = in.block();
      if (part.length < 2 || (part[1] != 3 && part[1] != 6)) {
        throw in.malformed("a part that is neither a chunk nor a fetch");
      }
      CheckpointMessage message = CODEC.decode(part);
      fetchedBytes += message instanceof Fetch fetch ? fetch.maxBytes : 0;
      parts.add(message);
    }
    if (fetchedBytes > MAX_FETCH_BYTES) {
      throw in.malformed("fetches of " + fetchedBytes + " bytes");
    }
    return parts;
  }
}
