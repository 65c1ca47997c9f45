package io.quorate.replication.checkpoint;

import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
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

  /** The table above. */
  Codec<CheckpointMessage> CODEC =
      new Codec<>() {
        private static final int VERSION = 1;
        private static final int MAX_FETCH_BYTES = 8 << 20;

        @Override
        public void write(ByteWriter out, CheckpointMessage message) {
          out.int8(VERSION);
          if (message instanceof ListAll) {
            out.int8(1);
          } else if (message instanceof Begin begin) {
            id(out.int8(2), begin.id);
          } else if (message instanceof Chunk chunk) {
            id(out.int8(3), chunk.id);
            out.text(chunk.shard).varint(chunk.offset).bytes(chunk.bytes);
          } else if (message instanceof Commit commit) {
            id(out.int8(4), commit.info.id());
            ManifestCodec.INSTANCE.write(out, commit.info);
          } else if (message instanceof Describe describe) {
            id(out.int8(5), describe.id);
          } else if (message instanceof Fetch fetch) {
            id(out.int8(6), fetch.id);
            out.text(fetch.shard).varint(fetch.offset).varint(fetch.maxBytes);
          } else if (message instanceof Pin pin) {
            id(out.int8(7), pin.id);
            out.text(pin.holder);
          } else if (message instanceof Unpin unpin) {
            id(out.int8(8), unpin.id);
            out.text(unpin.holder);
          } else if (message instanceof Collect) {
            out.int8(9);
          } else if (message instanceof Delete delete) {
            id(out.int8(10), delete.info.id());
            ManifestCodec.INSTANCE.write(out, delete.info);
          } else if (message instanceof IsSpare) {
            out.int8(11);
          } else if (message instanceof Keep keep) {
            id(out.int8(13), keep.id);
            out.varint(keep.maxHolders);
          } else if (message instanceof Deletions deletions) {
            out.int8(14).varint(deletions.knownVersion);
          } else if (message instanceof Learn learn) {
            out.int8(16).varint(learn.version);
          } else if (message instanceof Batch batch) {
            out.int8(15).varint(batch.parts.size());
            batch.parts.forEach(part -> out.block(encode(part)));
          } else {
            throw new AssertionError("unhandled message " + message);
          }
        }

        @Override
        public CheckpointMessage read(ByteReader in) {
          in.expectVersion(VERSION, "checkpoint message");
          int kind = in.uint8();
          if (kind == 1 || kind == 9) {
            return kind == 1 ? new ListAll() : new Collect();
          } else if (kind == 11) {
            return new IsSpare();
          } else if (kind == 14) {
            return new Deletions(in.varint());
          } else if (kind == 15) {
            return readBatch(in);
          } else if (kind == 16) {
            return new Learn(in.varint());
          }
          CheckpointId id = readId(in);
          return switch (kind) {
            case 2 -> new Begin(id);
            case 3 -> new Chunk(id, in.text(), in.varint(), in.bytes(in.remaining()));
            case 4 -> new Commit(ManifestCodec.INSTANCE.read(in));
            case 5 -> new Describe(id);
            case 6 -> new Fetch(id, in.text(), in.varint(), in.varint(MAX_FETCH_BYTES, "bytes"));
            case 7 -> new Pin(id, in.text());
            case 8 -> new Unpin(id, in.text());
            case 10 -> new Delete(ManifestCodec.INSTANCE.read(in));
            case 13 -> new Keep(id, in.varint(Integer.MAX_VALUE, "holders"));
            default -> throw in.malformed("kind " + kind);
          };
        }

        private Batch readBatch(ByteReader in) {
          List<CheckpointMessage> parts = new ArrayList<>();
          long fetchedBytes = 0;
          for (int left = in.varint(Batch.MAX_PARTS, "parts"); left > 0; left--) {
            byte[] part = in.block();
            if (part.length < 2 || (part[1] != 3 && part[1] != 6)) {
              throw in.malformed("a part that is neither a chunk nor a fetch");
            }
            CheckpointMessage message = decode(part);
            fetchedBytes += message instanceof Fetch fetch ? fetch.maxBytes : 0;
            parts.add(message);
          }
          if (fetchedBytes > MAX_FETCH_BYTES) {
            throw in.malformed("fetches of " + fetchedBytes + " bytes");
          }
          return new Batch(parts);
        }
      };

  private static void id(ByteWriter out, CheckpointId id) {
    out.varint(id.sequence()).text(id.origin().value());
  }

  /** Reads what was written of an id. */
  static CheckpointId readId(ByteReader in) {
    long sequence = in.varint();
    String origin = in.text(64, "origin");
    try {
      return new CheckpointId(sequence, NodeId.of(origin));
    } catch (IllegalArgumentException e) {
      throw in.malformed("invalid id: " + e.getMessage());
    }
  }

  /** Writes an id the way {@link #readId} reads it. */
  static void writeId(ByteWriter out, CheckpointId id) {
    id(out, id);
  }
}
