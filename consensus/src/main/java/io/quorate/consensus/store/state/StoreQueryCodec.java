package io.quorate.consensus.store.state;

import io.quorate.consensus.replica.InternalKeyCodec;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.rights.RequiredRight;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * Encodes and answers the queries that a process outside the store's group sends to a replica.
 *
 * <pre>
 * bytes  field
 * 1      version, 1
 * 1      1 a record, 2 a range, 3 changes, 4 the log time
 * rest   1: the key. 2: the limit, the first key, whether there is an end, the end. 3: the first index
 *        wanted, whether one key is meant, the key or prefix. Numbers are varints, keys blocks
 * </pre>
 *
 * <p>Answers: a record as in {@link StoreRecord#CODEC}, preceded by whether it exists; a range as
 * whether the page is complete, the index, the count of records and the records; changes as in
 * {@link Changes}; the time as 8 bytes. An incomplete page has at least one record.
 */
public final class StoreQueryCodec {
  private static final int VERSION = 1;
  private static final int RECORD = 1;
  private static final int RANGE = 2;
  private static final int CHANGES = 3;
  private static final int TIME = 4;
  private static final int PUT = 0;
  private static final int DELETED = 1;
  private static final int EXPIRED = 2;

  /** Limit for a page, unless its only record is larger. */
  public static final int MAX_PAGE_BYTES = 1 << 20;

  /** An upper bound for the numbers of a record. */
  private static final int RECORD_OVERHEAD_BYTES = 32;

  private StoreQueryCodec() {}

  /**
   * Changes for a watcher.
   *
   * @param gap changes before this index are no longer available; 0 if none is missing
   * @param next the first index for the next query
   * @param more whether more changes are available immediately
   */
  public record Changes(long gap, long next, boolean more, List<KeyChange> changes) {}

  /**
   * A part of a range.
   *
   * @param isWhole whether the page ended at the limit or the end of the range, rather than because
   *     of its size
   */
  public record Page(long index, boolean isWhole, List<KeyedRecord> found) {}

  private static ByteWriter begin(int kind) {
    return new ByteWriter().int8(VERSION).int8(kind);
  }

  public static byte[] record(byte[] key) {
    return begin(RECORD).block(key).toByteArray();
  }

  public static byte[] range(ScanRange range) {
    ByteWriter out = begin(RANGE).varint(range.limit()).block(range.from());
    out.bool(range.to() != null);
    return (range.to() == null ? out : out.block(range.to())).toByteArray();
  }

  public static byte[] changes(long fromIndex, KeyFilter filter) {
    return changes(begin(CHANGES), fromIndex, filter);
  }

  /** The same query behind {@code header}, for the service that waits for changes. */
  public static byte[] watch(ByteWriter header, long knownLog, long fromIndex, KeyFilter filter) {
    ByteWriter out = header.varint(knownLog + 1);
    return changes(out, fromIndex, filter);
  }

  private static byte[] changes(ByteWriter out, long fromIndex, KeyFilter filter) {
    return out.varint(fromIndex).bool(filter.whole()).block(filter.bytes()).toByteArray();
  }

  public static byte[] time() {
    return begin(TIME).toByteArray();
  }

  /** Answers {@code question} from the state of {@code machine}. */
  public static byte[] answer(StoreMachine machine, byte[] question) {
    ByteReader in = new ByteReader(question);
    in.expectVersion(VERSION, "question");
    int kind = in.uint8();
    return switch (kind) {
      case RECORD -> record(machine.records().get(in.block()));
      case RANGE -> page(machine, readRange(in));
      case CHANGES -> write(machine.recent().after(in.varint(), filter(in), machine.index()));
      case TIME -> new ByteWriter().int64(machine.timeMillis()).toByteArray();
      default -> throw in.malformed("a question of kind " + kind);
    };
  }

  static List<RequiredRight> needsOf(byte[] question, StoreRights rights) {
    ByteReader in = new ByteReader(question);
    in.expectVersion(VERSION, "question");
    int kind = in.uint8();
    return switch (kind) {
      case RECORD -> rights.toRead(new KeyFilter(in.block(), true));
      case RANGE -> rights.toRead(readRange(in));
      case CHANGES -> {
        in.varint();
        yield rights.toRead(filter(in));
      }
      case TIME -> List.of();
      default -> throw in.malformed("a question of kind " + kind);
    };
  }

  /** As {@link #answer}, but other threads look up single keys in the files. */
  static CompletableFuture<byte[]> answerAsync(
      StoreMachine machine, InternalKeyCodec keys, byte[] question) {
    ByteReader in = new ByteReader(question);
    in.expectVersion(VERSION, "question");
    int kind = in.uint8();
    if (kind == RECORD) {
      return machine.records().getAsync(in.block()).thenApply(StoreQueryCodec::record);
    }
    if (kind == RANGE) {
      ScanRange range = readRange(in);
      List<byte[]> few = range.to() == null ? List.of() : keys.enumerate(range.from(), range.to());
      if (!few.isEmpty()) {
        return pageOfKeys(machine, few, range.limit());
      }
    }
    return CompletableFuture.completedFuture(answer(machine, question));
  }

  public static KeyFilter filter(ByteReader in) {
    boolean whole = in.bool();
    return new KeyFilter(in.block(), whole);
  }

  private static byte[] record(StoreRecord record) {
    if (record == null) {
      return new ByteWriter(1).bool(false).finish();
    }
    // With exactly enough room, the value is copied once.
    ByteWriter out = new ByteWriter(1 + record.encodedBytes()).bool(true);
    StoreRecord.CODEC.write(out, record);
    return out.finish();
  }

  /** Decodes the record of a key; null if there is none. */
  public static StoreRecord readRecord(byte[] answer) {
    ByteReader in = new ByteReader(answer);
    return in.bool() ? StoreRecord.CODEC.read(in) : null;
  }

  private static ScanRange readRange(ByteReader in) {
    int limit = in.varint(Integer.MAX_VALUE, "limit");
    return new ScanRange(in.block(), in.bool() ? in.block() : null, limit);
  }

  private static byte[] page(StoreMachine machine, ScanRange range) {
    PageWriter page = new PageWriter(machine.index(), range.limit());
    machine.records().visit(range.from(), range.to(), page::add);
    return page.finish();
  }

  private static CompletableFuture<byte[]> pageOfKeys(
      StoreMachine machine, List<byte[]> keys, int limit) {
    PageWriter page = new PageWriter(machine.index(), limit);
    CompletableFuture<Boolean> hasRoom = CompletableFuture.completedFuture(true);
    for (byte[] key : keys) {
      hasRoom =
          hasRoom.thenCombine(
              machine.records().getAsync(key),
              (room, record) -> room && (record == null || page.add(key, record)));
    }
    return hasRoom.thenApply(room -> page.finish());
  }

  /** Encodes a {@link Page}. */
  private static final class PageWriter {
    private final ByteWriter records = new ByteWriter();
    private final long index;
    private final int limit;
    private int count;
    private boolean full;

    PageWriter(long index, int limit) {
      this.index = index;
      this.limit = limit;
    }

    /** Adds a record if it fits, and returns whether another one may follow. */
    boolean add(byte[] key, StoreRecord record) {
      int bytes = key.length + record.value().length + RECORD_OVERHEAD_BYTES;
      full = count > 0 && records.size() + bytes > MAX_PAGE_BYTES;
      if (full) {
        return false;
      }
      records.block(key);
      StoreRecord.CODEC.write(records, record);
      return ++count < limit;
    }

    byte[] finish() {
      ByteWriter out = new ByteWriter().bool(!full).varint(index).varint(count);
      return out.bytes(records.array(), 0, records.size()).finish();
    }
  }

  public static Page readPage(byte[] answer) {
    ByteReader in = new ByteReader(answer);
    boolean whole = in.bool();
    long index = in.varint();
    int count = !whole && in.remaining() == 0 ? 0 : in.count(4, "records");
    List<KeyedRecord> found = new ArrayList<>(count);
    for (int i = 0; i < count; i++) {
      found.add(new KeyedRecord(in.block(), StoreRecord.CODEC.read(in)));
    }
    return new Page(index, whole, found);
  }

  public static byte[] write(Changes all) {
    ByteWriter out = new ByteWriter().varint(all.gap).varint(all.next).bool(all.more);
    out.varint(all.changes.size());
    for (KeyChange change : all.changes) {
      boolean put = change.value() != null;
      out.int8(put ? PUT : change.expired() ? EXPIRED : DELETED);
      out.varint(change.index()).block(change.key());
      if (put) {
        out.block(change.value());
      }
    }
    return out.toByteArray();
  }

  public static Changes readChanges(byte[] answer) {
    return readChanges(new ByteReader(answer));
  }

  public static Changes readChanges(ByteReader in) {
    long gap = in.varint();
    long next = in.varint();
    boolean more = in.bool();
    int count = in.count(3, "changes");
    List<KeyChange> changes = new ArrayList<>(count);
    for (int i = 0; i < count; i++) {
      changes.add(change(in));
    }
    return new Changes(gap, next, more, changes);
  }

  private static KeyChange change(ByteReader in) {
    int kind = in.uint8();
    if (kind > EXPIRED) {
      throw in.malformed("a change of kind " + kind);
    }
    long index = in.varint();
    byte[] key = in.block();
    return new KeyChange(index, key, kind == PUT ? in.block() : null, kind == EXPIRED);
  }

  public static long readTime(byte[] answer) throws MalformedException {
    return new ByteReader(answer).int64();
  }
}
