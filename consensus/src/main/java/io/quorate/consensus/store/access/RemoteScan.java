package io.quorate.consensus.store.access;

import io.quorate.consensus.raft.Read;
import io.quorate.consensus.raft.client.GroupClient;
import io.quorate.consensus.store.state.KeyChange;
import io.quorate.consensus.store.state.KeyFilter;
import io.quorate.consensus.store.state.KeyedRecord;
import io.quorate.consensus.store.state.ScanRange;
import io.quorate.consensus.store.state.StoreCommand;
import io.quorate.consensus.store.state.StoreQueryCodec;
import io.quorate.consensus.store.state.StoreRecord;
import io.quorate.consensus.store.state.StoreResult;
import io.quorate.core.RefusedException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/**
 * Reads a range at one moment from outside the group, page by page.
 *
 * <p>The store may change between two pages. The changes since the last page then update the
 * records read so far to the moment of the new page. For one query at a time.
 */
final class RemoteScan {
  private static final int MAX_RESTARTS = 4;

  private final GroupClient<StoreCommand, StoreResult> client;
  private final ScanRange range;

  /** The common prefix of both ends, which covers the keys of the range and perhaps others. */
  private final KeyFilter around;

  private final TreeMap<byte[], StoreRecord> records = new TreeMap<>(Arrays::compareUnsigned);

  /** The moment of {@link #records}; -1 before the first page. */
  private long index = -1;

  /** The first key that no page has covered. */
  private byte[] next;

  private int restarts;
  private ScanSizeLimit size;

  RemoteScan(GroupClient<StoreCommand, StoreResult> client, ScanRange range) {
    this.client = client;
    this.range = range;
    this.around = commonPrefix(range);
    this.next = range.from();
    this.size = new ScanSizeLimit(client.router().environment());
  }

  private static KeyFilter commonPrefix(ScanRange range) {
    if (range.to() == null) {
      return KeyFilter.ALL;
    }
    int differs = Arrays.mismatch(range.from(), range.to());
    int length = differs < 0 ? range.from().length : differs;
    return new KeyFilter(Arrays.copyOf(range.from(), length), false);
  }

  /** Reads the records of the range; {@code mode} applies to the first page. */
  CompletableFuture<StoreAccess.Stretch> read(Read mode) {
    int limit = range.limit() - records.size();
    return client
        .ask(StoreQueryCodec.range(new ScanRange(next, range.to(), limit)), mode)
        .thenCompose(answer -> add(StoreQueryCodec.readPage(answer.bytes()), limit));
  }

  private CompletableFuture<StoreAccess.Stretch> add(StoreQueryCodec.Page page, int limit) {
    if (index < 0 || index == page.index()) {
      return addCurrent(page, limit);
    }
    return catchUp(index + 1, page.index())
        .thenCompose(complete -> complete ? addCurrent(page, limit) : restart());
  }

  /** Adds a page from the same moment as the previous records. */
  private CompletableFuture<StoreAccess.Stretch> addCurrent(StoreQueryCodec.Page page, int limit) {
    index = page.index();
    for (KeyedRecord found : page.found()) {
      size.add(found.key(), found.record());
      records.put(found.key(), found.record());
    }
    boolean ended = page.isWhole() && page.found().size() < limit;
    if (ended || range.onePage() || records.size() >= range.limit()) {
      return CompletableFuture.completedFuture(result());
    }
    byte[] last = page.found().get(page.found().size() - 1).key();
    next = Arrays.copyOf(last, last.length + 1);
    return read(Read.atLeast(index));
  }

  private StoreAccess.Stretch result() {
    List<KeyedRecord> found = new ArrayList<>(records.size());
    records.forEach((key, record) -> found.add(new KeyedRecord(key, record)));
    return new StoreAccess.Stretch(index, found.subList(0, Math.min(found.size(), range.limit())));
  }

  /**
   * Applies the changes of {@code [fromIndex, toIndex]} to the records read so far.
   *
   * @return false if the members no longer have all of these changes
   */
  private CompletableFuture<Boolean> catchUp(long fromIndex, long toIndex) {
    return client
        .ask(StoreQueryCodec.changes(fromIndex, around), Read.atLeast(toIndex))
        .thenCompose(answer -> {
          StoreQueryCodec.Changes changes = StoreQueryCodec.readChanges(answer.bytes());
          if (changes.gap() > 0) {
            return CompletableFuture.completedFuture(false);
          }
          changes.changes().stream()
              .filter(change -> change.index() <= toIndex && covers(change.key()))
              .forEach(this::apply);
          return changes.more() && changes.next() <= toIndex
              ? catchUp(changes.next(), toIndex)
              : CompletableFuture.completedFuture(true);
        });
  }

  private boolean covers(byte[] key) {
    return Arrays.compareUnsigned(key, range.from()) >= 0 && Arrays.compareUnsigned(key, next) < 0;
  }

  private void apply(KeyChange change) {
    if (change.value() == null) {
      records.remove(change.key());
    } else {
      records.put(change.key(), new StoreRecord(change.value(), change.index(), 0));
    }
  }

  private CompletableFuture<StoreAccess.Stretch> restart() {
    if (++restarts > MAX_RESTARTS) {
      throw new RefusedException(
          "the range changes faster than it can be read from outside the group: request"
              + " fewer items at a time");
    }
    records.clear();
    size = new ScanSizeLimit(client.router().environment());
    next = range.from();
    long reached = index;
    index = -1;
    return read(Read.atLeast(reached));
  }
}
