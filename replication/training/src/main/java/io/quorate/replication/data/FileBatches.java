package io.quorate.replication.data;

import io.quorate.core.Environment;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.replication.training.BatchSource;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Training data in many files, as batches. Each epoch contains every example once. The examples of
 * a shard in a step depend only on the files, the seed and the options. So there is no position to
 * save, and any worker that takes a step reads the same examples. Thread-safe.
 *
 * <p>An epoch puts the files into a random order, and reads the sequence of all examples at
 * {@linkplain FileBatchOptions#interleave many places} at once. Each shard mixes its places in
 * shuffled windows. A limited number of windows is in memory; the next one is read ahead.
 *
 * <p>An order in the table that the sample misses is not mixed, and neither is a large sorted
 * {@code .gz} file, because gzip cannot seek. Set {@link FileBatchOptions#withInterleave}, unpack
 * the files, or shuffle the table when you write it.
 *
 * <p>The columns of all files must agree: in their kind for Parquet, and in their names and order
 * for CSV that is read by position. A source that wraps these batches must forward {@code
 * description}, {@code listing} and {@code pinnedTo}.
 */
public final class FileBatches<E> implements BatchSource<List<E>>, AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(FileBatches.class);
  private static final String INTERLEAVE = "pinned.interleave";
  private static final String VERSION = "pinned.version";
  private static final String FILES = "pinned.files";

  private record WindowKey(ShardEpochReader.Key stretch, long window) {}

  private final Environment environment;
  private final DataFolder folder;
  private final ExampleFormat<E> format;
  private final ExampleFileOpener<E> files;
  private final ExampleIndex index;
  private final FileBatchOptions options;
  private final Executor ahead;
  private final Map<ShardEpochReader.Key, ShardEpochReader<E>> stretches;
  private final Map<WindowKey, ShuffleWindowPiece<E>> windows;

  /** The files of each shard, if files are not split between shards. */
  private final List<List<ExampleIndex.File>> dealt;

  private final long longest;
  private final int strands;
  private final Map<Long, EpochFileOrder> epochs = new RecentEntryCache<>(2, epoch -> {});

  /** The last result of {@link #pinnedTo}, which closes with these batches. */
  private volatile Optional<FileBatches<E>> pinned = Optional.empty();

  private FileBatches(
      Environment environment,
      DataFolder folder,
      ExampleFormat<E> format,
      ExampleIndex index,
      FileBatchOptions options) {
    this.environment = environment;
    this.folder = folder;
    this.format = format;
    this.strands = InterleavePlanner.strands(index, options, log::warn);
    this.files =
        new ExampleFileOpener<>(folder, format, strands > 1 ? options.maxBytes() / 8 : 0, index);
    this.index = index;
    this.options = options;
    this.ahead = environment.blockingExecutor("training-data");
    this.stretches = new RecentEntryCache<>(options.maxWindows(), ShardEpochReader::discard);
    this.windows = new RecentEntryCache<>(options.maxWindows(), window -> {});
    this.dealt = EpochFileOrder.dealt(index, options.shards());
    this.longest =
        options.wholeFiles()
            ? dealt.stream().mapToLong(ExampleIndex::examplesOf).max().orElseThrow()
            : ShardEpochReader.place(index.examples(), 1, options.shards());
  }

  /**
   * Reads all files once to count their examples; the future then completes. Of an {@link
   * IndexedFormat}, only the indexes are read.
   *
   * @return fails with {@link IOException} if a file cannot be read, or if more lines are broken
   *     than {@code options} allow, naming file and line; also if there are no examples
   */
  public static <E> CompletableFuture<FileBatches<E>> open(
      Environment environment,
      DataFolder folder,
      ExampleFormat<E> format,
      FileBatchOptions options) {
    return count(environment, folder, format, options)
        .thenApply(index -> open(environment, folder, format, options, index));
  }

  /**
   * Counts the examples. Other nodes can use the result too; give them equal {@code options}, since
   * a chosen interleave affects the index. Fails as {@code open} does.
   */
  public static CompletableFuture<ExampleIndex> count(
      Environment environment,
      DataFolder folder,
      ExampleFormat<?> format,
      FileBatchOptions options) {
    return inBackground(
        environment,
        () ->
            new ExampleFileOpener<>(folder, format)
                .count(options.maxBroken(), options.adaptiveInterleave()));
  }

  /** Runs {@code work} on the thread for training data. */
  static <T> CompletableFuture<T> inBackground(Environment environment, Callable<T> work) {
    ReplyFuture<T> result = new ReplyFuture<>(environment);
    environment
        .blockingExecutor("training-data")
        .execute(() -> {
          try {
            result.settle(work.call(), null);
          } catch (Exception | Error e) {
            // The user's code may have failed too: the error must reach the caller.
            result.settle(null, e);
          }
        });
    return result;
  }

  /**
   * Creates batches from files that have been counted. Returns at once.
   *
   * @param index the index of exactly the files to be read
   * @throws IllegalArgumentException if the index has no examples
   */
  public static <E> FileBatches<E> open(
      Environment environment,
      DataFolder folder,
      ExampleFormat<E> format,
      FileBatchOptions options,
      ExampleIndex index) {
    if (index.examples() == 0) {
      throw new IllegalArgumentException("no examples in " + index.files().size() + " files");
    }
    return new FileBatches<>(
        environment,
        folder,
        format,
        index,
        options.withInterleave(InterleavePlanner.places(index, options)));
  }

  /** The number of examples in each file. */
  public ExampleIndex index() {
    return index;
  }

  /** The files, and all options that decide which examples a shard contains. */
  @Override
  public String description() {
    return index.description()
        + " batchSize="
        + options.batchSize()
        + " seed="
        + options.seed()
        + " window="
        + options.window()
        + " wholeFiles="
        + options.wholeFiles()
        + (options.interleave() > 0 ? " places=" + strands * options.shards() : "")
        + " "
        + INTERLEAVE
        + "="
        + options.interleave()
        + (folder.version().isPresent() ? " " + VERSION + "=" + folder.version().getAsLong() : "");
  }

  /** The files of a folder without versions, if it has at most 20,000. */
  @Override
  public Map<String, String> listing() {
    return folder.version().isPresent() || index.files().size() > FileListing.MAX_FILES
        ? Map.of()
        : Map.of(FILES, FileListing.of(index.names()));
  }

  /**
   * These batches with the interleave, and the table version or the files, of a job. If one of the
   * job's files no longer exists, the result keeps the present files. It closes with these batches.
   */
  @Override
  public FileBatches<E> pinnedTo(Map<String, String> settings) throws IOException {
    int interleave = Integer.parseInt(settings.getOrDefault(INTERLEAVE, "0"));
    OptionalLong version =
        folder.version().isPresent() && settings.containsKey(VERSION)
            ? OptionalLong.of(Long.parseLong(settings.get(VERSION)))
            : folder.version();
    Optional<String> listed = Optional.ofNullable(settings.get(FILES));
    for (FileBatches<E> known : List.of(this, pinned.orElse(this))) {
      if (known.options.interleave() == interleave
          && known.folder.version().equals(version)
          && (listed.isPresent()
              ? known.hasFiles(listed.get())
              : known.index == index || version.isPresent())) {
        return known;
      }
    }
    DataFolder table = folder;
    ExampleIndex counted = index;
    boolean samples = index.bufferedColumns() > 0;
    if (!version.equals(folder.version())) {
      table = folder.atVersion(version.getAsLong());
      counted = new ExampleFileOpener<>(table, format).count(options.maxBroken(), samples);
    } else if (listed.isPresent() && !hasFiles(listed.get())) {
      ExampleFileOpener<E> present = new ExampleFileOpener<>(folder, format);
      Optional<List<String>> names = FileListing.select(listed.get(), present.names());
      if (names.isPresent()) {
        counted = present.count(names.get(), options.maxBroken(), samples);
      }
    }
    FileBatches<E> other =
        new FileBatches<>(environment, table, format, counted, options.withInterleave(interleave));
    pinned.ifPresent(FileBatches::close);
    pinned = Optional.of(other);
    return other;
  }

  private boolean hasFiles(String listed) {
    return listed.equals(listing().get(FILES));
  }

  @Override
  public long stepsPerEpoch() {
    return (longest + options.batchSize() - 1) / options.batchSize();
  }

  /**
   * Returns the examples of one shard in one step.
   *
   * @throws UncheckedIOException if a file cannot be read, or has changed since it was counted
   * @throws IllegalArgumentException if {@code shards} differs from the options, or the epoch has
   *     no such {@code step}
   */
  @Override
  public List<E> batch(long epoch, long step, int shard, int shards) {
    if (shards != options.shards()) {
      throw new IllegalArgumentException(
          "shards must be " + options.shards() + " as in the options, was " + shards);
    }
    long steps = stepsPerEpoch();
    if (step < 0 || step >= steps) {
      throw new IllegalArgumentException(
          "step must be from 0 to " + (steps - 1) + " within an epoch, was " + step);
    }
    ShardEpochReader.Key key = new ShardEpochReader.Key(epoch, shard);
    ShardEpochReader<E> stretch = stretch(key);
    long to = ShardEpochReader.place(stretch.examples(), step + 1, steps);
    List<E> batch = new ArrayList<>(options.batchSize());
    for (long at = ShardEpochReader.place(stretch.examples(), step, steps); at < to; ) {
      long number = at / options.window();
      int from = (int) (at % options.window());
      ShuffleWindowPiece<E> piece = piece(new WindowKey(key, number), from, stretch);
      int end = (int) Math.min(piece.end(), from + to - at);
      batch.addAll(piece.examples().subList(from - piece.from(), end - piece.from()));
      at += end - from;
      if (from < options.batchSize()) {
        dropBefore(key, number, stretch);
        readAfter(key, number, stretch);
      }
    }
    return batch;
  }

  /** Frees the window that the shard has used up, so that no window read ahead is evicted. */
  private synchronized void dropBefore(
      ShardEpochReader.Key key, long window, ShardEpochReader<E> stretch) {
    windows.remove(
        window > 0
            ? new WindowKey(key, window - 1)
            : new WindowKey(
                new ShardEpochReader.Key(key.epoch() - 1, key.shard()),
                (stretch.examples() - 1) / options.window()));
  }

  /** Reads the next window ahead; at the end of the epoch, the first one of the next epoch. */
  private void readAfter(ShardEpochReader.Key key, long window, ShardEpochReader<E> stretch) {
    if ((window + 1) * options.window() < stretch.examples()) {
      readAhead(new WindowKey(key, window + 1), stretch);
    } else {
      ShardEpochReader.Key next = new ShardEpochReader.Key(key.epoch() + 1, key.shard());
      readAhead(new WindowKey(next, 0), stretch(next));
    }
  }

  private synchronized ShardEpochReader<E> stretch(ShardEpochReader.Key key) {
    return stretches.computeIfAbsent(
        key,
        wanted -> {
          long epoch = key.epoch();
          int shard = key.shard();
          if (options.wholeFiles()) {
            EpochFileOrder own = new EpochFileOrder(dealt.get(shard), options.seed(), epoch);
            return new ShardEpochReader<>(files, own, options, key, strands);
          }
          EpochFileOrder all =
              epochs.computeIfAbsent(
                  epoch, none -> new EpochFileOrder(index.files(), options.seed(), epoch));
          return new ShardEpochReader<>(files, all, options, key, strands);
        });
  }

  private synchronized Optional<ShuffleWindowPiece<E>> known(WindowKey key, int place) {
    return Optional.ofNullable(windows.get(key)).filter(piece -> piece.has(place));
  }

  synchronized int examplesInMemory() {
    return windows.values().stream().mapToInt(piece -> piece.examples().size()).sum();
  }

  synchronized long bytesInMemory() {
    return windows.values().stream().mapToLong(ShuffleWindowPiece::bytes).sum();
  }

  private synchronized void remember(WindowKey key, ShuffleWindowPiece<E> piece) {
    windows.put(key, piece);
    long bytes = bytesInMemory();
    Iterator<ShuffleWindowPiece<E>> oldest = windows.values().iterator();
    while (bytes > options.maxBytes() && windows.size() > 1) {
      bytes -= oldest.next().bytes();
      oldest.remove();
    }
  }

  /** The memory limit for one window: each shard in use has a current one and one read ahead. */
  private synchronized long bytesOfWindow() {
    long shards = stretches.keySet().stream().map(ShardEpochReader.Key::shard).distinct().count();
    return options.maxBytes() / Math.max(2, 2 * shards);
  }

  private ShuffleWindowPiece<E> piece(WindowKey key, int place, ShardEpochReader<E> stretch) {
    Optional<ShuffleWindowPiece<E>> piece = known(key, place);
    if (piece.isPresent()) {
      return piece.get();
    }
    try {
      // Another thread may be reading the window ahead.
      return stretch.piece(
          key.window(),
          place,
          bytesOfWindow(),
          () -> known(key, place),
          read -> remember(key, read));
    } catch (IOException e) {
      throw new UncheckedIOException(e.getMessage(), e);
    }
  }

  private void readAhead(WindowKey key, ShardEpochReader<E> stretch) {
    if (known(key, 0).isPresent()) {
      return;
    }
    try {
      ahead.execute(() -> {
        try {
          piece(key, 0, stretch);
        } catch (RuntimeException e) {
          // The caller that needs the window will read it and get this failure.
          return;
        }
      });
    } catch (RejectedExecutionException e) {
      // The environment is closing: no more windows will be read.
      return;
    }
  }

  /** Closes the open files; a later read opens them again. */
  @Override
  public synchronized void close() {
    stretches.values().forEach(ShardEpochReader::discard);
    stretches.clear();
    windows.clear();
    pinned.ifPresent(FileBatches::close);
  }
}
