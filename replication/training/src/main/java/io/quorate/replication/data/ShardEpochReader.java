package io.quorate.replication.data;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.IntStream;

/**
 * The examples of one shard in one epoch. The epoch's sequence is cut into {@linkplain
 * EpochStrandReader strands} of equal length, which are dealt to the shards in turn. Each window
 * takes equally many examples from each strand of its shard, and shuffles them. A window is
 * therefore a stratified sample of the table, although each file is read in long runs. Thread-safe;
 * one thread reads at a time.
 */
final class ShardEpochReader<E> {
  private static final int MAX_AHEAD_EXAMPLES = 4_096;

  /** Identifies a stretch. */
  record Key(long epoch, int shard) {}

  private final FileBatchOptions options;
  private final long epoch;
  private final int shard;

  /** The positions of this shard among all, before shuffling. They seed the windows. */
  private final long from;

  private final long to;

  /** Before shuffling, the example {@code i} comes from the strand {@code i % strands.size()}. */
  private final List<EpochStrandReader<E>> strands = new ArrayList<>();

  private final ReentrantLock lock = new ReentrantLock();
  private volatile boolean discarded;

  /**
   * Takes an equal part of {@code files}, or all if shards have whole files, in {@code count}
   * strands.
   */
  ShardEpochReader(
      ExampleFileOpener<E> data,
      EpochFileOrder files,
      FileBatchOptions options,
      Key key,
      int count) {
    this.options = options;
    this.epoch = key.epoch;
    this.shard = key.shard;
    long parts = options.wholeFiles() ? 1 : options.shards();
    long part = options.wholeFiles() ? 0 : shard;
    this.from = place(files.examples(), part, parts);
    this.to = place(files.examples(), part + 1, parts);

    // Without offsets, all strands could be at the same label of equal files that are each sorted.
    boolean rotates = count > 1 && examples() > options.window();
    Random offsets = EpochFileOrder.random(options.seed(), epoch, -2L - shard);
    for (long number = part; number < parts * count; number += parts) {
      long first = place(files.examples(), number, parts * count);
      long end = place(files.examples(), number + 1, parts * count);
      long offset = rotates ? (long) (offsets.nextDouble() * (end - first)) : 0;
      strands.add(
          new EpochStrandReader<>(data, files, new EpochStrandReader.Span(first, end, offset)));
    }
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
  ShuffleWindowPiece<E> piece(
      long window,
      int place,
      long maxBytes,
      Supplier<Optional<ShuffleWindowPiece<E>>> known,
      Consumer<ShuffleWindowPiece<E>> remember)
      throws IOException {
    lock.lock();
    try {
      Optional<ShuffleWindowPiece<E>> found = known.get();
      if (found.isPresent()) {
        return found.get();
      }
      ShuffleWindowPiece<E> piece = read(window, place, maxBytes);
      remember.accept(piece);
      return piece;
    } finally {
      lock.unlock();
      closeIfDiscarded();
    }
  }

  private ShuffleWindowPiece<E> read(long window, int place, long maxBytes) throws IOException {
    long begin = from + window * options.window();
    long end = Math.min(to, begin + options.window());
    int[] places = places(begin, (int) (end - begin));
    ShuffleWindowPiece.Collector<E> piece =
        new ShuffleWindowPiece.Collector<>(places.length, place, maxBytes);
    int count = strands.size();
    try {
      for (int first = 0; first < Math.min(count, places.length); first++) {
        EpochStrandReader<E> strand = strands.get((int) ((begin - from + first) % count));
        long index = (begin - from + first) / count;
        for (int number = first; number < places.length; number += count) {
          EpochStrandReader.Example<E> example = strand.take(index++);
          piece.add(places[number], example.value(), example.bytes());
        }
        // A single reader is closed before that of the next epoch opens, so it may use both shares.
        strand.pause(
            index,
            count == 1 ? 2 * maxBytes : maxBytes / count,
            Math.min(options.window(), MAX_AHEAD_EXAMPLES));
      }
    } catch (IOException | RuntimeException e) {
      close();
      throw e;
    }
    return piece.piece();
  }

  /** The position of each example of a window after shuffling. */
  private int[] places(long begin, int size) {
    List<Integer> order = new ArrayList<>(IntStream.range(0, size).boxed().toList());
    Collections.shuffle(
        order, EpochFileOrder.random(options.seed(), epoch, ((long) shard << 40) + begin));
    int[] places = new int[size];
    for (int place = 0; place < size; place++) {
      places[order.get(place)] = place;
    }
    return places;
  }

  /** Closes the open files. Never waits: a thread that is reading closes them itself. */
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
    strands.forEach(EpochStrandReader::close);
  }
}
