package io.quorate.replication.data;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.IntStream;

/**
 * The examples of one shard in one epoch: a part of the sequence, read in windows whose examples
 * are shuffled. Continues from its last position, so that a compressed file is decompressed once.
 * Thread-safe; one thread reads at a time.
 */
final class Stretch<E> {
  private final ExampleFiles<E> data;
  private final EpochFiles files;
  private final FileBatchOptions options;
  private final long epoch;
  private final int shard;
  private final long from;
  private final long to;

  /** The index of the next example, if a file is open. */
  private long next = -1;

  private int file;

  /** The index of the next mark in the open file. */
  private int mark;

  /** The length of the last example in its file. */
  private long lastBytes;

  private Optional<ExampleFiles.Open<E>> open = Optional.empty();
  private final ReentrantLock lock = new ReentrantLock();
  private volatile boolean discarded;

  private Stretch(
      ExampleFiles<E> data,
      EpochFiles files,
      FileBatchOptions options,
      long epoch,
      int shard,
      long from,
      long to) {
    this.data = data;
    this.files = files;
    this.options = options;
    this.epoch = epoch;
    this.shard = shard;
    this.from = from;
    this.to = to;
  }

  /** Returns an equal part of {@code files}. */
  static <E> Stretch<E> part(
      ExampleFiles<E> data, EpochFiles files, FileBatchOptions options, long epoch, int shard) {
    long from = place(files.examples(), shard, options.shards());
    long to = place(files.examples(), shard + 1L, options.shards());
    return new Stretch<>(data, files, options, epoch, shard, from, to);
  }

  /** Returns all of {@code files}, which no other shard uses. */
  static <E> Stretch<E> whole(
      ExampleFiles<E> data, EpochFiles files, FileBatchOptions options, long epoch, int shard) {
    return new Stretch<>(data, files, options, epoch, shard, 0, files.examples());
  }

  /** The start of a part of the examples; the sizes of the parts differ by at most one. */
  static long place(long examples, long part, long parts) {
    return examples / parts * part + Math.min(part, examples % parts);
  }

  long examples() {
    return to - from;
  }

  /**
   * Returns the examples of a window from {@code place} on. If another thread is reading, waits for
   * it and checks {@code known} first. Otherwise reads and shuffles the window and passes it to
   * {@code remember}.
   */
  Piece<E> piece(
      long window,
      int place,
      long maxBytes,
      Supplier<Optional<Piece<E>>> known,
      Consumer<Piece<E>> remember)
      throws IOException {
    lock.lock();
    try {
      Optional<Piece<E>> found = known.get();
      if (found.isPresent()) {
        return found.get();
      }
      Piece<E> piece = read(window, place, maxBytes);
      remember.accept(piece);
      return piece;
    } finally {
      lock.unlock();
      closeIfDiscarded();
    }
  }

  private Piece<E> read(long window, int place, long maxBytes) throws IOException {
    long begin = from + window * options.window();
    long end = Math.min(to, begin + options.window());
    int[] places = places(begin, (int) (end - begin));
    Piece.Collector<E> piece = new Piece.Collector<>(places.length, place, maxBytes);
    try {
      if (next != begin) {
        seek(begin);
      }
      while (next < end) {
        int number = (int) (next - begin);
        E example = read();
        piece.add(places[number], example, lastBytes);
      }
    } catch (IOException | RuntimeException e) {
      close();
      throw e;
    }
    if (end == to) {
      close();
    } else if (open.orElseThrow().reader() instanceof IndexedFormat.Reader<E> reader) {
      reader.trim(maxBytes);
    }
    return piece.piece();
  }

  /** The position of each example of a window after shuffling. */
  private int[] places(long begin, int size) {
    List<Integer> order = new ArrayList<>(IntStream.range(0, size).boxed().toList());
    Collections.shuffle(
        order, EpochFiles.random(options.seed(), epoch, ((long) shard << 40) + begin));
    int[] places = new int[size];
    for (int place = 0; place < size; place++) {
      places[order.get(place)] = place;
    }
    return places;
  }

  private void seek(long place) throws IOException {
    file = files.fileAt(place);
    long number = place - files.start(file);
    ExampleIndex.Mark nearest = data.markBefore(files.file(file), number);
    open(nearest.position());
    for (next = files.start(file) + nearest.number(); next < place; ) {
      read();
    }
  }

  private void open(FilePosition position) throws IOException {
    closeFile();
    data.requireSame(files.file(file));
    open = Optional.of(data.open(files.file(file).name(), position));
    mark = 0;
  }

  private E read() throws IOException {
    if (next == files.start(file) + files.file(file).examples()) {
      file++;
      open(files.file(file).marks().get(0).position());
    }
    ExampleIndex.File now = files.file(file);
    ExampleFiles.Open<E> reading = open.orElseThrow();
    E example =
        reading
            .next()
            .orElseThrow(
                () ->
                    new IOException(
                        now.name()
                            + " has changed since it was counted: it had "
                            + now.examples()
                            + " examples when it was counted"));
    requireMark(now, next - files.start(file), reading.begin());
    lastBytes = reading.reader().position().offset() - reading.begin().offset();
    next++;
    return example;
  }

  /**
   * Rejects a file that was changed without changing its length: other examples would begin at its
   * marks.
   */
  private void requireMark(ExampleIndex.File now, long number, FilePosition position)
      throws IOException {
    while (mark < now.marks().size() && now.marks().get(mark).number() < number) {
      mark++;
    }
    if (mark < now.marks().size()) {
      ExampleIndex.Mark expected = now.marks().get(mark);
      if (expected.number() == number && expected.position().offset() != position.offset()) {
        throw new IOException(
            now.name()
                + " has changed: example "
                + number
                + " began at byte "
                + expected.position().offset()
                + " when it was counted, now at byte "
                + position.offset());
      }
    }
  }

  /** Closes the open file. Never waits: a thread that is reading closes the file itself. */
  void discard() {
    discarded = true;
    closeIfDiscarded();
  }

  private void closeIfDiscarded() {
    if (discarded && lock.tryLock()) {
      try {
        close();
      } finally {
        lock.unlock();
      }
    }
  }

  private void close() {
    closeFile();
    next = -1;
  }

  private void closeFile() {
    open.ifPresent(ExampleFiles.Open::close);
    open = Optional.empty();
  }
}
