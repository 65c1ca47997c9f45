package io.quorate.core.pubsub.host;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.Faults;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import io.quorate.core.pubsub.broker.protocol.BrokerCore;
import io.quorate.core.pubsub.broker.protocol.BrokerSnapshot;
import io.quorate.core.storage.Storage;
import io.quorate.core.wal.LogicalLog;
import io.quorate.core.wal.WriteAheadLog;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.SequenceInputStream;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A broker's commands in one logical log, and snapshots of its state in another. A snapshot is
 * written beside the commands that go on; once it is durable the commands before it are dropped.
 * A snapshot is also taken once most of the two logs is dead. Only a snapshot frees space, so new
 * messages are refused while the disk still has room for one.
 *
 * <pre>
 * command   varint nowMillis | command as its codec draws it
 * snapshot  int8 1 | bytes of it, in order; then
 *           int8 2 | varint index of its first piece | varint index of the first command after it
 * </pre>
 *
 * Owned by the broker's event loop.
 */
final class WalJournal implements BrokerJournal {
  private static final Logger log = LoggerFactory.getLogger(WalJournal.class);

  private static final int PIECE_BYTES = 128 << 10;
  private static final long READ_BYTES = 1 << 20;
  private static final long RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
  private static final long FULL_RETRY_NANOS = TimeUnit.SECONDS.toNanos(10);
  private static final long SHORTAGE_CHECK_NANOS = TimeUnit.MILLISECONDS.toNanos(200);

  /** Fewer dead bytes are not worth a snapshot. */
  private static final long MIN_DEAD_BYTES = 8 << 20;

  /** The same on a disk that is nearly full. */
  private static final long MIN_URGENT_DEAD_BYTES = 1 << 20;

  /** The largest snapshot that may take the rest of the last file on a full disk. */
  private static final long MAX_RESERVED_BYTES = 4 << 20;

  /** The disk is asked for its free space each time that this many bytes have been appended. */
  private static final long MEASURE_BYTES = 1 << 20;

  private final Scope scope;
  private final Storage storage;
  private final Executor writer;
  private final Faults faults;
  private final BrokerCore core = new BrokerCore();
  private final LogicalLog commands;
  private final LogicalLog snapshots;
  private final long snapshotBytes;

  /** True from the freeze of a snapshot until the next one may begin. */
  private boolean snapshotting;

  /** The bytes of the snapshot in progress that are in the log. */
  private long writtenBytes;

  /** The part of the last snapshot that was not messages. */
  private long otherStateBytes;

  /** The free space of the disk plus {@link #writtenBytes}, as last measured. */
  private long roomBytes = Long.MAX_VALUE;

  private long unmeasuredBytes = MEASURE_BYTES;
  private boolean measuring;
  private boolean measured;

  /** True if the last measurement has found a shortage, which is then logged already. */
  private boolean refusing;

  private WalJournal(
      Environment environment, String name, WriteAheadLog wal, long logId, long snapshotBytes) {
    EventLoop loop = environment.eventLoop("broker-" + name);
    this.scope = new Scope(loop, environment.clock(), "broker " + name);
    this.storage = environment.storage();
    this.writer = environment.blockingExecutor("broker-snapshot-" + name);
    this.faults = environment.faults();
    this.commands = wal.log(logId, loop);
    this.snapshots = wal.log(logId + 1, loop);
    this.snapshotBytes = snapshotBytes;
  }

  /** A journal, and the state that it holds. */
  record Recovered(WalJournal journal, BrokerCore core) {}

  /** On the broker's loop. Reads what is there. */
  static CompletableFuture<Recovered> recover(
      Environment environment, String name, WriteAheadLog wal, long logId, long snapshotBytes) {
    WalJournal journal = new WalJournal(environment, name, wal, logId, snapshotBytes);
    List<byte[]> pieces = new ArrayList<>();
    BrokerCore core = journal.core;
    return readAll(journal.snapshots, journal.snapshots.firstIndex(), pieces::addAll)
        .thenCompose(
            read -> {
              long next = restore(core, pieces, journal.snapshots.firstIndex());
              long from = Math.max(next, journal.commands.firstIndex());
              return readAll(
                  journal.commands, from, records -> records.forEach(each -> redo(core, each)));
            })
        .thenApply(read -> new Recovered(journal, core));
  }

  private interface Taker {
    void take(List<byte[]> entries);
  }

  private static CompletableFuture<Void> readAll(LogicalLog from, long index, Taker taker) {
    if (index >= from.nextIndex()) {
      return CompletableFuture.completedFuture(null);
    }
    return from.read(index, READ_BYTES)
        .thenCompose(
            entries -> {
              taker.take(entries);
              return readAll(from, index + entries.size(), taker);
            });
  }

  /** Restores the latest whole snapshot; returns the index of the first command after it. */
  private static long restore(BrokerCore core, List<byte[]> entries, long firstIndex) {
    for (int i = entries.size() - 1; i >= 0; i--) {
      ByteReader end = new ByteReader(entries.get(i));
      if (end.uint8() == 2) {
        int from = (int) (end.varint() - firstIndex);
        List<InputStream> pieces = new ArrayList<>();
        for (byte[] piece : entries.subList(from, i)) {
          pieces.add(new ByteArrayInputStream(piece, 1, piece.length - 1));
        }
        try {
          core.restore(new SequenceInputStream(Collections.enumeration(pieces)));
        } catch (IOException e) {
          throw new UncheckedIOException(e);
        }
        return end.varint();
      }
    }
    return 0;
  }

  private static void redo(BrokerCore core, byte[] record) {
    ByteReader in = new ByteReader(record);
    long nowMillis = in.varint();
    BrokerCommand command = BrokerCommand.CODEC.read(in);
    in.expectEnd();
    core.step(nowMillis, command);
  }

  /** Encodes the journal record for {@code command}. */
  static byte[] record(long nowMillis, BrokerCommand command) {
    ByteWriter out = new ByteWriter(256).varint(nowMillis);
    BrokerCommand.CODEC.write(out, command);
    return out.toByteArray();
  }

  @Override
  public CompletableFuture<Void> append(List<byte[]> records) {
    if (isShortOfRoom()) {
      throw new RefusedException(
          "the disk is full: its last "
              + roomBytes
              + " bytes are kept for a snapshot of the broker; delete a topic or lower its"
              + " retention");
    }
    long position = commands.append(records);
    records.forEach(each -> unmeasuredBytes += each.length);
    return commands.durable(position);
  }

  @Override
  public CompletableFuture<Void> appendReserved(byte[] record) {
    long position = commands.appendReserved(new ByteBuffer[] {ByteBuffer.wrap(record)});
    return commands.durable(position);
  }

  /** An estimate of the size of a snapshot. */
  private long liveBytes() {
    return core.heapBytes() + otherStateBytes;
  }

  private boolean isShortOfRoom() {
    return roomBytes < liveBytes();
  }

  private void measure() {
    if (measuring) {
      return;
    }
    measuring = true;
    unmeasuredBytes = 0;
    long writtenThen = writtenBytes;
    scope.then(
        scope.blocking(writer, storage::usableBytes),
        (usable, failure) -> {
          if (failure == null) {
            roomBytes = usable + Math.min(writtenThen, Long.MAX_VALUE - usable);
          } else {
            log.debug("free disk space unknown", failure);
          }
          measured = true;
          measuring = isShortOfRoom();
          if (measuring && !refusing) {
            log.warn("disk nearly full, messages refused usableBytes={}", roomBytes);
          }
          refusing = measuring;
          if (measuring) {
            scope.later(SHORTAGE_CHECK_NANOS, this::measureAgain);
          }
          snapshotIfWanted();
        });
  }

  private void measureAgain() {
    measuring = false;
    measure();
  }

  @Override
  public void carriedOut() {
    if (unmeasuredBytes >= MEASURE_BYTES || isShortOfRoom()) {
      measure();
    }
    snapshotIfWanted();
  }

  private void snapshotIfWanted() {
    if (snapshotting || scope.isClosed() || !wantsSnapshot()) {
      return;
    }
    snapshotting = true;
    BrokerSnapshot snapshot = core.freeze();
    long messageBytes = core.heapBytes();
    long nextCommand = commands.nextIndex();
    scope.then(
        scope.blocking(writer, () -> cut(snapshot)),
        (pieces, failure) -> {
          if (scope.isClosed()) {
            return;
          }
          if (failure != null) {
            log.warn("broker snapshot failed", failure);
            tryAgainLater();
            return;
          }
          long bytes = pieces.stream().mapToLong(piece -> piece.length).sum();
          otherStateBytes = Math.max(0, bytes - messageBytes);
          write(pieces, 0, snapshots.nextIndex(), nextCommand);
        });
  }

  private boolean wantsSnapshot() {
    long liveBytes = liveBytes();
    long deadBytes = commands.sizeBytes() + snapshots.sizeBytes() - liveBytes;
    if (commands.isFull()) {
      return liveBytes <= MAX_RESERVED_BYTES && deadBytes >= MIN_URGENT_DEAD_BYTES;
    }
    if (!measured || (isShortOfRoom() && liveBytes > MAX_RESERVED_BYTES)) {
      // A snapshot that does not fit would use up the room for a later, smaller one.
      return false;
    }
    // Early enough that messages need not be refused while the snapshot is written.
    boolean tight = roomBytes < 2 * liveBytes + MIN_DEAD_BYTES;
    return commands.sizeBytes() >= snapshotBytes
        || deadBytes >= liveBytes + MIN_DEAD_BYTES
        || (tight && deadBytes >= Math.max(MIN_URGENT_DEAD_BYTES, liveBytes / 8));
  }

  /** On the writer's thread. */
  private static List<byte[]> cut(BrokerSnapshot snapshot) throws IOException {
    Pieces pieces = new Pieces();
    snapshot.writeTo(pieces);
    pieces.flushPiece();
    return pieces.done;
  }

  /** Appends the pieces from {@code next} on, one at a time, so that commands find room. */
  private void write(List<byte[]> pieces, int next, long firstIndex, long nextCommand) {
    boolean last = next == pieces.size();
    byte[] entry =
        last
            ? new ByteWriter().int8(2).varint(firstIndex).varint(nextCommand).toByteArray()
            : pieces.get(next);
    boolean small = (long) (pieces.size() - next) * PIECE_BYTES <= MAX_RESERVED_BYTES;
    long position;
    try {
      if (snapshots.isFull() && !small) {
        // A later snapshot may be smaller.
        snapshots.truncateSuffix(firstIndex);
        tryAgainLater();
        return;
      }
      position = snapshots.appendReserved(new ByteBuffer[] {ByteBuffer.wrap(entry)});
    } catch (RefusedException e) {
      // No room now; the commands wait in the log meanwhile.
      scope.later(RETRY_NANOS, () -> write(pieces, next, firstIndex, nextCommand));
      return;
    }
    writtenBytes += entry.length;
    snapshots
        .durable(position)
        .whenComplete(
            (durable, failure) -> {
              if (failure != null) {
                log.warn("broker snapshot failed", failure);
              } else if (!last) {
                write(pieces, next + 1, firstIndex, nextCommand);
              } else {
                faults.reached("broker.snapshot");
                commands.dropPrefix(nextCommand);
                snapshots.dropPrefix(firstIndex);
                snapshotEnded();
              }
            });
  }

  private void tryAgainLater() {
    scope.later(FULL_RETRY_NANOS, this::snapshotEnded);
  }

  private void snapshotEnded() {
    snapshotting = false;
    writtenBytes = 0;
    measure();
    carriedOut();
  }

  @Override
  public void close() {
    scope.close();
  }

  /** Cuts what is written into entries of the snapshots' log. */
  private static final class Pieces extends OutputStream {
    final List<byte[]> done = new ArrayList<>();
    private ByteWriter piece = new ByteWriter(PIECE_BYTES).int8(1);

    @Override
    public void write(int value) {
      write(new byte[] {(byte) value}, 0, 1);
    }

    @Override
    public void write(byte[] bytes, int from, int length) {
      int at = from;
      while (at < from + length) {
        int part = Math.min(PIECE_BYTES - piece.size(), from + length - at);
        piece.bytes(bytes, at, part);
        at += part;
        if (piece.size() == PIECE_BYTES) {
          flushPiece();
        }
      }
    }

    void flushPiece() {
      if (piece.size() > 1) {
        done.add(piece.toByteArray());
        piece = new ByteWriter(PIECE_BYTES).int8(1);
      }
    }
  }
}
