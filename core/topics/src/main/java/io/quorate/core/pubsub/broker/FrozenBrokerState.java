package io.quorate.core.pubsub.broker;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.pubsub.broker.protocol.BrokerHistory;
import io.quorate.core.pubsub.broker.protocol.BrokerSnapshot;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;
import java.util.SortedMap;
import java.util.zip.CRC32C;

/**
 * The state of a broker at one moment, to be written as a {@link BrokerSnapshot}. Immutable.
 *
 * <pre>
 * blocks, each   int32 length | int32 CRC32C of the bytes | bytes
 * first block    int8 version | state, see {@link BrokerStateCodec}
 * then, for each partition of each topic in their order: blocks of
 *                {@link PartitionEntry}* and an empty block
 * then, in version 2, the same for the {@link ScheduledMessageQueue} messages of each topic that has had some
 * </pre>
 *
 * <p>A block with a negative length has a {@link PartitionChunk#describe description} of entries,
 * and a {@linkplain BrokerHistory.Pinned#refer reference} to them. Releases up to 8c4e70f refuse
 * it. For waiting messages, the bits of the delivered entries come first.
 *
 * <p>Version 2 is used once messages with a later delivery time have been published; releases up to
 * 8c4e70f cannot read it. Once a subscription has been read-only, the first block begins with
 * {@code int8 3} and a block of {@link ReadOnlySubscriberRules}, which releases up to 0f55ed9e
 * refuse. Once the broker is upgraded, {@code int8 5} and a block of {@link UpgradedStateCodec}
 * follow those, which 0.3.0 refuses. With the rules of 0.5.0, {@code int8 6} and a block of {@link
 * RetryStateCodec} come next, which 0.4.0 refuses.
 */
public final class FrozenBrokerState {
  private static final int WITH_READERS = 3;
  private static final int UPGRADED = 5;
  private static final int WITH_RETRIES = 6;
  private static final int BLOCK_BYTES = 64 << 10;
  private static final int HEADER_BYTES = 8;
  private static final int READ_STEP = 1 << 20;

  private final byte[] state;
  private final List<List<PartitionLog.Slice>> logs;

  private FrozenBrokerState(byte[] state, List<List<PartitionLog.Slice>> logs) {
    this.state = state;
    this.logs = logs;
  }

  /** A restored state. */
  record Restored(Turn turn, SortedMap<String, BrokerSession> sessions) {}

  static FrozenBrokerState of(Turn turn, SortedMap<String, BrokerSession> sessions) {
    ByteWriter out = new ByteWriter(1 << 12);
    ExtraCredits.write(out, sessions.values());
    if (turn.hasHadReaders) {
      out.int8(WITH_READERS).block(ReadOnlySubscriberRules.encode(turn, sessions.values()));
    }
    if (turn.upgraded) {
      out.int8(UPGRADED).block(UpgradedStateCodec.encode(turn, sessions));
    }
    if (turn.hasRetryLevel) {
      out.int8(WITH_RETRIES).block(RetryStateCodec.encode(turn));
    }
    out.int8(turn.level);
    BrokerStateCodec.write(out, turn, sessions);
    List<List<PartitionLog.Slice>> logs = new ArrayList<>();
    for (BrokerTopic topic : turn.topics.values()) {
      topic.partitions.forEach(partition -> logs.add(partition.log.capture()));
    }
    for (BrokerTopic topic : turn.topics.values()) {
      if (topic.waiting != null) {
        logs.add(topic.waiting.capture());
      }
    }
    return new FrozenBrokerState(out.toByteArray(), logs);
  }

  public void writeTo(OutputStream out) throws IOException {
    try {
      writeBlock(out, state, state.length);
      for (List<PartitionLog.Slice> slices : logs) {
        writeLog(out, slices);
      }
    } finally {
      pinned().forEach(BrokerHistory.Pinned::close);
    }
  }

  /** The blocks outside the heap. */
  List<BrokerHistory.Pinned> pinned() {
    return logs.stream()
        .flatMap(List::stream)
        .map(PartitionLog.Slice::block)
        .filter(Objects::nonNull)
        .toList();
  }

  private void writeLog(OutputStream out, List<PartitionLog.Slice> slices) throws IOException {
    ByteWriter block = new ByteWriter(BLOCK_BYTES + (1 << 12));
    for (PartitionLog.Slice slice : slices) {
      EntryBlock entries = slice.entries();
      if (entries == null) {
        ByteWriter reference = new ByteWriter().bytes(slice.description());
        if (slice.block().refer(reference)) {
          flush(out, block);
          writeBlock(out, reference.array(), reference.size(), true);
          continue;
        }
        byte[] bytes = slice.block().read();
        if (slice.from() == 0 && slice.without().isEmpty()) {
          // These blocks have the same format.
          flush(out, block);
          writeBlock(out, bytes, bytes.length);
          continue;
        }
        entries = EntryBlock.read(bytes, slice.to());
      }
      for (int i = slice.from(); i < slice.to(); i++) {
        if (slice.without().get(i)) {
          continue;
        }
        entries.write(block, i);
        if (block.size() >= BLOCK_BYTES) {
          flush(out, block);
        }
      }
    }
    flush(out, block);
    writeBlock(out, block.array(), 0);
  }

  private static void flush(OutputStream out, ByteWriter block) throws IOException {
    if (block.size() > 0) {
      writeBlock(out, block.array(), block.size());
      block.clear();
    }
  }

  static Restored read(InputStream in, BrokerMessageAccess messages, MessageMemory memory)
      throws IOException {
    ByteReader state = new ByteReader(readBlock(in));
    List<ExtraCredits.Saved> extra = ExtraCredits.read(state);
    int version = state.uint8();
    Optional<ByteReader> readers = Optional.empty();
    if (version == WITH_READERS) {
      readers = Optional.of(new ByteReader(state.block()));
      version = state.uint8();
    }
    Optional<ByteReader> upgraded = Optional.empty();
    if (version == UPGRADED) {
      upgraded = Optional.of(new ByteReader(state.block()));
      version = state.uint8();
    }
    Optional<ByteReader> retries = Optional.empty();
    if (version == WITH_RETRIES) {
      retries = Optional.of(new ByteReader(state.block()));
      version = state.uint8();
    }
    if (version < 1 || version > Turn.MAX_LEVEL) {
      throw state.malformed(
          "broker snapshot of version " + version + ", this release reads 1 to " + Turn.MAX_LEVEL);
    }
    Restored restored = BrokerStateCodec.read(state, version, messages, memory);
    ExtraCredits.restore(extra, restored.sessions(), state);
    upgraded.ifPresent(
        its -> UpgradedStateCodec.restore(its, restored.turn(), restored.sessions()));
    retries.ifPresent(its -> RetryStateCodec.restore(its, restored.turn()));
    readers.ifPresent(
        its -> ReadOnlySubscriberRules.restore(its, restored.turn(), restored.sessions().values()));
    for (BrokerTopic topic : restored.turn().topics.values()) {
      for (BrokerTopic.Partition partition : topic.partitions) {
        readLog(in, partition.log, restored.turn());
        restored.turn().agenda.update(partition);
      }
    }
    for (BrokerTopic topic : restored.turn().topics.values()) {
      if (topic.waiting != null) {
        readWaiting(in, topic.waiting, restored.turn());
        restored.turn().agenda.update(topic.waiting);
      }
    }
    return restored;
  }

  private static void readLog(InputStream in, PartitionLog log, Turn turn) throws IOException {
    long end = log.end();
    long next = log.start();
    for (Block block = Block.read(in); block.bytes.length > 0; block = Block.read(in)) {
      ByteReader reader = new ByteReader(block.bytes);
      if (block.isReference) {
        PartitionChunk chunk = turn.memory.readChunk(reader);
        checkOrder(reader, chunk.firstSequence(), next, end);
        checkOrder(reader, chunk.lastSequence(), next, end);
        log.append(chunk);
        next = log.end();
        continue;
      }
      while (reader.remaining() > 0) {
        PartitionEntry entry = PartitionEntry.read(reader);
        checkOrder(reader, entry.sequence(), next, end);
        log.append(entry);
        next = log.end();
      }
      turn.memory.makeRoom(turn.nowMillis);
    }
    log.reset(log.start(), end);
  }

  private static void checkOrder(ByteReader reader, long sequence, long next, long end) {
    if (sequence < next || sequence >= end) {
      throw reader.malformed("entry " + sequence + " outside of " + next + " to " + end);
    }
  }

  private static void readWaiting(InputStream in, ScheduledMessageQueue waiting, Turn turn)
      throws IOException {
    long next = waiting.next();
    long retryAtMillis = waiting.retryAtMillis();
    for (Block block = Block.read(in); block.bytes.length > 0; block = Block.read(in)) {
      ByteReader reader = new ByteReader(block.bytes);
      if (block.isReference) {
        waiting.restoreBlock(reader);
        continue;
      }
      while (reader.remaining() > 0) {
        waiting.restore(PartitionEntry.read(reader));
      }
      turn.memory.makeRoom(turn.nowMillis);
    }
    waiting.reset(next, retryAtMillis);
  }

  private static void writeBlock(OutputStream out, byte[] bytes, int length) throws IOException {
    writeBlock(out, bytes, length, false);
  }

  private static void writeBlock(OutputStream out, byte[] bytes, int length, boolean reference)
      throws IOException {
    CRC32C crc = new CRC32C();
    crc.update(bytes, 0, length);
    ByteWriter header = new ByteWriter(HEADER_BYTES);
    header.int32(reference ? -length : length).int32((int) crc.getValue());
    out.write(header.array(), 0, HEADER_BYTES);
    out.write(bytes, 0, length);
  }

  private record Block(byte[] bytes, boolean isReference) {
    static Block read(InputStream in) throws IOException {
      ByteReader header = new ByteReader(exactly(in, HEADER_BYTES));
      int length = header.int32();
      int expected = header.int32();
      if (length == Integer.MIN_VALUE) {
        throw header.malformed("a block of " + length + " bytes");
      }
      byte[] bytes = exactly(in, Math.abs(length));
      CRC32C crc = new CRC32C();
      crc.update(bytes);
      if ((int) crc.getValue() != expected) {
        throw new MalformedException(
            String.format(
                Locale.ROOT,
                "broker snapshot: block of %d bytes with checksum %08x, %08x expected",
                bytes.length,
                (int) crc.getValue(),
                expected));
      }
      return new Block(bytes, length < 0);
    }
  }

  private static byte[] readBlock(InputStream in) throws IOException {
    Block block = Block.read(in);
    if (block.isReference) {
      throw new MalformedException("broker snapshot: an unexpected reference to a file");
    }
    return block.bytes;
  }

  /** Grows with the data that is present, since the length may be damaged. */
  private static byte[] exactly(InputStream in, int length) throws IOException {
    ByteWriter bytes = new ByteWriter(Math.min(length, READ_STEP));
    while (bytes.size() < length) {
      byte[] part = in.readNBytes(Math.min(READ_STEP, length - bytes.size()));
      if (part.length == 0) {
        throw new MalformedException(
            "broker snapshot ends after " + bytes.size() + " of " + length + " bytes of a block");
      }
      bytes.bytes(part);
    }
    return bytes.toByteArray();
  }
}
