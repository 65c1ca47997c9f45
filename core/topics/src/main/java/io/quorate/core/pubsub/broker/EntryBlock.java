package io.quorate.core.pubsub.broker;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.pubsub.Message;
import java.util.Arrays;

/**
 * Entries in the format of {@link PartitionEntry}, one after the other, with an index. Files and
 * snapshots take these bytes as they are.
 *
 * <p>Entries are only appended, so other threads may read a {@linkplain #view view} while the owner
 * continues to append.
 */
public final class EntryBlock {
  private static final int FIRST_ENTRIES = 4;

  /** The heap of this object and the headers of its arrays. */
  private static final int EMPTY_BYTES = 160;

  private static final int INDEX_BYTES = 25;
  private static final int KEY_BYTES = 52;

  private static final int REQUEUED = 1;
  private static final int WANTS_REPLY = 2;

  private byte[] bytes;

  /** The start of each entry, and the end of the last one. */
  private int[] offsets;

  private long[] sequences;
  private long[] timestamps;
  private int[] sizes;
  private byte[] flags;

  /** Null until an entry has a key; then null for the entries without one. */
  private String[] keys;

  private long keyBytes;
  private int count;

  /**
   * Creates an empty block with room for {@code entries} entries of {@code length} bytes in all.
   */
  EntryBlock(int entries, int length) {
    this(new byte[length], entries);
  }

  private EntryBlock(byte[] bytes, int entries) {
    this.bytes = bytes;
    this.offsets = new int[entries + 1];
    this.sequences = new long[entries];
    this.timestamps = new long[entries];
    this.sizes = new int[entries];
    this.flags = new byte[entries];
  }

  private EntryBlock(EntryBlock source) {
    this.bytes = source.bytes;
    this.offsets = source.offsets;
    this.sequences = source.sequences;
    this.timestamps = source.timestamps;
    this.sizes = source.sizes;
    this.flags = source.flags;
    this.keys = source.keys;
    this.keyBytes = source.keyBytes;
    this.count = source.count;
  }

  /** Checks and indexes the {@code count} entries in {@code bytes}, which are not copied. */
  static EntryBlock read(byte[] bytes, int count) {
    EntryBlock block = new EntryBlock(bytes, count);
    ByteReader in = new ByteReader(bytes);
    for (int i = 0; i < count; i++) {
      block.index(PartitionEntry.read(in), in.position());
    }
    in.expectEnd();
    return block;
  }

  /** The present entries, for another thread. Nothing must be appended to the result. */
  EntryBlock view() {
    return new EntryBlock(this);
  }

  /** Returns whether the entries {@code [from, to)} are too few to keep this block in the heap. */
  boolean isMuchLargerThan(int from, int to) {
    return length(from, to) < bytes.length / EncodedMessage.SHARED_PARTS;
  }

  /** A block with only the entries {@code [from, to)}. */
  EntryBlock copy(int from, int to) {
    return new EntryBlock(to - from, length(from, to)).append(this, from, to);
  }

  /** Appends the entries {@code [from, to)} of {@code source}; returns this block. */
  EntryBlock append(EntryBlock source, int from, int to) {
    int added = to - from;
    int start = offsets[count];
    makeRoom(added, source.length(from, to));
    System.arraycopy(source.bytes, source.offsets[from], bytes, start, source.length(from, to));
    System.arraycopy(source.sequences, from, sequences, count, added);
    System.arraycopy(source.timestamps, from, timestamps, count, added);
    System.arraycopy(source.sizes, from, sizes, count, added);
    System.arraycopy(source.flags, from, flags, count, added);
    for (int i = from; i < to; i++) {
      putKey(source.key(i));
      offsets[++count] = start + source.length(from, i + 1);
    }
    return this;
  }

  void append(PartitionEntry entry) {
    EncodedMessage message = entry.encoded();
    byte[] ending = entry.ending();
    int length = headBytes(entry.sequence(), entry.timestampMillis()) + message.length;
    makeRoom(1, length + ending.length);
    int start = putVarint(putVarint(offsets[count], entry.sequence()), entry.timestampMillis());
    System.arraycopy(message.array, message.from, bytes, start, message.length);
    int end = start + message.length;
    for (byte each : ending) {
      bytes[end++] = each;
    }
    index(entry, end);
  }

  private static int headBytes(long sequence, long timestampMillis) {
    return ByteWriter.varintBytes(sequence) + ByteWriter.varintBytes(timestampMillis);
  }

  /** As {@link ByteWriter#varint}; returns the next position. */
  private int putVarint(int position, long value) {
    int next = position;
    long rest = value;
    for (; rest > 0x7f; rest >>>= 7) {
      bytes[next++] = (byte) (rest | 0x80);
    }
    bytes[next] = (byte) rest;
    return next + 1;
  }

  private void index(PartitionEntry entry, int end) {
    sequences[count] = entry.sequence();
    timestamps[count] = entry.timestampMillis();
    sizes[count] = entry.sizeBytes();
    int requeued = entry.encoded().isRequeued ? REQUEUED : 0;
    flags[count] = (byte) (requeued | (entry.replyTo() == null ? 0 : WANTS_REPLY));
    putKey(entry.key());
    offsets[++count] = end;
  }

  private void putKey(String key) {
    if (!key.isEmpty()) {
      keys = keys == null ? new String[sizes.length] : keys;
      keys[count] = key;
      keyBytes += KEY_BYTES + key.length();
    }
  }

  private void makeRoom(int entries, int length) {
    int needed = offsets[count] + length;
    if (needed > bytes.length) {
      int doubled = (int) Math.min(2L * bytes.length, PartitionChunk.MAX_BYTES);
      bytes = Arrays.copyOf(bytes, Math.max(needed, doubled));
    }
    if (count + entries > sizes.length) {
      int doubled = Math.min(Math.max(FIRST_ENTRIES, 2 * count), PartitionChunk.MAX_ENTRIES);
      int room = Math.max(count + entries, doubled);
      offsets = Arrays.copyOf(offsets, room + 1);
      sequences = Arrays.copyOf(sequences, room);
      timestamps = Arrays.copyOf(timestamps, room);
      sizes = Arrays.copyOf(sizes, room);
      flags = Arrays.copyOf(flags, room);
      keys = keys == null ? null : Arrays.copyOf(keys, room);
    }
  }

  int count() {
    return count;
  }

  /** The number of bytes of all entries. */
  int length() {
    return offsets[count];
  }

  /** The number of bytes of the entries {@code [from, to)}. */
  int length(int from, int to) {
    return offsets[to] - offsets[from];
  }

  /** The array that begins with the entries. */
  byte[] array() {
    return bytes;
  }

  long heapBytes() {
    return EMPTY_BYTES + bytes.length + (long) INDEX_BYTES * sizes.length + keyBytes;
  }

  public long sequence(int index) {
    return sequences[index];
  }

  long timestampMillis(int index) {
    return timestamps[index];
  }

  /** As {@link Message#sizeBytes}. */
  public int sizeBytes(int index) {
    return sizes[index];
  }

  /** The key of an entry; empty if it has none. */
  String key(int index) {
    return keys == null || keys[index] == null ? "" : keys[index];
  }

  /** The keys of the entries {@code [from, to)}, with null for none; null if no entry has one. */
  String[] keys(int from, int to) {
    return keys == null ? null : Arrays.copyOfRange(keys, from, to);
  }

  /**
   * Returns whether an entry can be delivered in one run with the entry before it: it has the next
   * sequence and the same time, and neither entry is a request or has been requeued.
   */
  boolean continuesRun(int index) {
    return sequences[index] == sequences[index - 1] + 1
        && timestamps[index] == timestamps[index - 1]
        && (flags[index] | flags[index - 1]) == 0;
  }

  /** The message of an entry, which shares the bytes of this block. */
  public EncodedMessage message(int index) {
    if (flags[index] != 0) {
      return entry(index).encoded();
    }
    int start = offsets[index] + headBytes(sequences[index], timestamps[index]);
    // The last byte says that the entry has no address for a reply.
    int length = offsets[index + 1] - 1 - start;
    return new EncodedMessage(bytes, start, length, key(index), sizes[index], false, null);
  }

  /** The offset behind the message of the last entry. */
  int endOfLastMessage() {
    boolean wantsReply = (flags[count - 1] & WANTS_REPLY) != 0;
    return offsets[count] - (wantsReply ? entry(count - 1).ending().length : 1);
  }

  PartitionEntry entry(int index) {
    return flags[index] == 0
        ? new PartitionEntry(sequences[index], timestamps[index], message(index), null)
        : PartitionEntry.read(new ByteReader(bytes, offsets[index], length(index, index + 1)));
  }

  void write(ByteWriter out, int index) {
    out.bytes(bytes, offsets[index], length(index, index + 1));
  }
}
