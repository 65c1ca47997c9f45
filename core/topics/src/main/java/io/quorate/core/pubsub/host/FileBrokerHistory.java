package io.quorate.core.pubsub.host;

import static io.quorate.core.lsm.BatchFiles.MAX_UNCHECKED_BYTES;
import static io.quorate.core.lsm.BatchFiles.RESERVED_BYTES;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.lsm.BatchFile;
import io.quorate.core.lsm.BatchFiles;
import io.quorate.core.lsm.RunFile;
import io.quorate.core.lsm.RunFolder;
import io.quorate.core.pubsub.broker.protocol.BrokerHistory;
import io.quorate.core.pubsub.host.BatchExcerptFinder.Located;
import io.quorate.core.pubsub.host.BlockPlace.Share;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores blocks of messages in files, one after the other. Snapshots can refer to {@linkplain #seal
 * sealed} files; a starting broker deletes all others, since it gets their messages from the log.
 *
 * <p>A file ends with its last block, and is deleted once no snapshot refers to it. Retention
 * usually empties the oldest file by itself. Only if the files take more than twice the size of
 * their blocks do the last blocks of nearly empty files move to the newest file.
 *
 * <p>Messages that the log has written to {@link BatchFiles} are not written again. The history
 * adopts those files, and stores only a {@link BlockRecipe}. An adopted file also has bytes that no
 * block uses, such as messages with a short retention and entries that were never committed. So a
 * write also moves blocks while such bytes exceed a quarter of all blocks, and two files.
 */
public final class FileBrokerHistory implements BrokerHistory {
  private static final Logger log = LoggerFactory.getLogger(FileBrokerHistory.class);

  /** Files grow beyond the minimum so that there are not many more. */
  private static final int MAX_FILES = 512;

  /** Less space than this is not worth a snapshot. */
  private static final long MIN_WASTED_BYTES = 1L << 20;

  /** A snapshot that refers to the files is worth this fraction of their size. */
  private static final int WASTED_PART = 8;

  /** The unused bytes of complete files may be this fraction of the blocks, and two files. */
  private static final int UNUSED_PART = 4;

  private final RunFolder folder;
  private final Storage storage;

  /** Null unless the log has batch files. */
  private BatchExcerptFinder finder;

  /** True if snapshots refer to the files. */
  private boolean referring;

  private final Map<String, MessageFile> files = new LinkedHashMap<>();

  /** The blocks that use each of {@link #files}; a file without blocks has no entry. */
  private final Map<MessageFile, Set<Stored>> blocks = new LinkedHashMap<>();

  /** The file for the next blocks; null if the next block begins one. */
  private MessageFile newest;

  /** The size of all blocks. */
  private long usedBytes;

  /** The size of all {@link #files}. */
  private long fileBytes;

  /** The size of all files that were dropped so far. */
  private long droppedBytes;

  /** The part of {@link #droppedBytes} that a durable snapshot has freed. */
  private volatile long freedBytes;

  /** The free space beyond the reserve at the last check, and the bytes written since. */
  private long spareBytes;

  private long uncheckedBytes;
  private boolean failing;

  /** True from the warning about a failed write until the disk has ample room again. */
  private boolean reported;

  /** The failed sync of a file; null if there was none. */
  private volatile StorageException failedSync;

  /**
   * Creates a history.
   *
   * @param restored the files to which the restored snapshot refers
   * @param referring whether snapshots refer to the files, so that {@link #seal} is called for each
   */
  public FileBrokerHistory(RunFolder folder, List<RunFile> restored, boolean referring) {
    this.folder = folder;
    this.storage = folder.storage();
    this.referring = referring;
    for (RunFile file : restored) {
      files.put(file.name(), MessageFile.restore(folder, file));
      fileBytes += file.bytes();
    }
  }

  /** Lets the snapshots that begin from now on refer to the files. */
  public void beginReferring() {
    referring = true;
  }

  /** Lets blocks refer to the messages in {@code batches}, which are in the same folder. */
  public void referTo(BatchFiles batches) {
    finder = new BatchExcerptFinder(batches);
  }

  /**
   * Returns whether messages leave the heap, and the recent ones are large enough for batch files.
   */
  public boolean wantsBatchFiles() {
    return finder != null && hasFiles() && finder.hasLargeMessages();
  }

  @Override
  public Optional<Excerpt> find(byte[] array, int from, int length, int at) {
    return finder == null ? Optional.empty() : finder.find(array, from, length, at);
  }

  private final class Stored implements Block {
    private BlockPlace place;

    Stored(BlockPlace place) {
      enter(place);
    }

    private void enter(BlockPlace next) {
      place = next;
      for (Share share : place.shares()) {
        blocks.computeIfAbsent(share.file(), _ -> new LinkedHashSet<>()).add(this);
        share.file().usedBytes += share.bytes();
        usedBytes += share.bytes();
      }
    }

    /** Returns the files that the block has used. */
    private List<MessageFile> leave() {
      List<MessageFile> former = new ArrayList<>();
      for (Share share : place.shares()) {
        Set<Stored> others = blocks.get(share.file());
        others.remove(this);
        if (others.isEmpty()) {
          blocks.remove(share.file());
        }
        share.file().usedBytes -= share.bytes();
        usedBytes -= share.bytes();
        former.add(share.file());
      }
      return former;
    }

    /** Moves the block, so that it needs {@code file} no more. */
    private void moveOutOf(MessageFile file) {
      boolean keepsSources = place.file() == file;
      byte[] bytes = keepsSources ? place.extent().read(file.file) : place.read();
      BlockPlace next = append(bytes, bytes.length, keepsSources ? place.sources() : List.of());
      List<MessageFile> former = leave();
      enter(next);
      dropEmpty(former);
    }

    @Override
    public byte[] read() {
      return place.read();
    }

    @Override
    public byte[] read(int offset, int partLength) {
      if (!place.sources().isEmpty()) {
        return Block.super.read(offset, partLength);
      }
      byte[] part = new byte[partLength];
      place.file().file.read(place.extent().position() + offset, ByteBuffer.wrap(part));
      return part;
    }

    @Override
    public Pinned pin() {
      BlockPlace pinned = place;
      boolean refers = referring;
      AtomicBoolean closed = new AtomicBoolean();
      pinned.shares().forEach(share -> share.file().enter());
      return new Pinned() {
        @Override
        public byte[] read() {
          return pinned.read();
        }

        @Override
        public boolean refer(ByteWriter out) {
          if (refers) {
            pinned.write(out);
          }
          return refers;
        }

        @Override
        public void close() {
          if (closed.compareAndSet(false, true)) {
            pinned.shares().forEach(share -> share.file().leave());
          }
        }
      };
    }

    @Override
    public void release() {
      List<MessageFile> former = leave();
      dropEmpty(former);
      // One file at a time, since the commands of all topics wait for the move. Fuller files
      // stay, since the command may be about to release their other blocks too.
      if (former.stream().anyMatch(file -> file.isComplete() && file.isSparse())) {
        emptyIfSparse(MessageFile::isComplete);
      }
    }
  }

  @Override
  public Block open(ByteReader reference) {
    return new Stored(BlockPlace.decode(reference, files));
  }

  @Override
  public Optional<Block> write(byte[] bytes, int length) {
    return write(bytes, length, List.of());
  }

  @Override
  public Optional<Block> write(byte[] bytes, int length, List<Excerpt> excerpts) {
    Stored block;
    try {
      uncheckedBytes += length;
      if (uncheckedBytes > MAX_UNCHECKED_BYTES || spareBytes < RESERVED_BYTES) {
        spareBytes = storage.usableBytes() - RESERVED_BYTES - length;
        uncheckedBytes = 0;
      }
      if (spareBytes < 0) {
        return noRoom("less than " + RESERVED_BYTES + " bytes are left for the log", null);
      }
      Located located = BatchExcerptFinder.locate(excerpts);
      List<Share> sources = adopt(located, length);
      if (sources.isEmpty()) {
        block = new Stored(append(bytes, length, List.of()));
      } else {
        byte[] recipe = BlockRecipe.encode(bytes, length, located.parts());
        block = new Stored(append(recipe, recipe.length, sources));
      }
      // Free space changes with each snapshot, so a disk near the reserve is reported only once.
      reported &= spareBytes < RESERVED_BYTES / 2;
    } catch (StorageException e) {
      return noRoom(e.getMessage(), e);
    }
    failing = false;
    emptyIfWasteful();
    return Optional.of(block);
  }

  /** Returns the files that have the excerpts of a block; none if the block must be copied. */
  private List<Share> adopt(Located located, int length) {
    if (BlockRecipe.areScattered(located.parts(), length)) {
      return List.of();
    }
    List<Share> sources = new ArrayList<>();
    for (BatchFile batches : located.files()) {
      Optional<MessageFile> file = adopt(batches);
      if (file.isEmpty()) {
        return List.of();
      }
      fileBytes += file.get().measure();
      sources.add(new Share(file.get(), located.bytesIn(sources.size())));
    }
    return List.copyOf(sources);
  }

  /** Returns the open file; empty if the log has released it, so that it may be gone. */
  private Optional<MessageFile> adopt(BatchFile batches) {
    String name = batches.name();
    if (!files.containsKey(name) && folder.holdIfHeld(name)) {
      try {
        files.put(name, MessageFile.adopt(folder, batches));
      } finally {
        folder.release(name);
      }
    }
    return Optional.ofNullable(files.get(name));
  }

  private Optional<Block> noRoom(String why, StorageException cause) {
    failing = true;
    spareBytes = 0;
    if (!reported) {
      reported = true;
      log.warn(
          "messages not written to disk, they stay in the heap directory={} problem={}",
          folder.directory(),
          why,
          cause);
    }
    return Optional.empty();
  }

  private long fullFileBytes() {
    return Math.max(BatchFiles.MIN_FILE_BYTES, usedBytes / MAX_FILES);
  }

  private BlockPlace append(byte[] bytes, int length, List<Share> sources) {
    if (newest == null || newest.size >= fullFileBytes()) {
      MessageFile next = MessageFile.create(folder);
      complete();
      newest = next;
      files.put(next.name, next);
    }
    BlockPlace place = new BlockPlace(newest, newest.append(bytes, length), sources);
    fileBytes += length;
    return place;
  }

  /** Writes no more to the newest file. */
  private void complete() {
    MessageFile last = newest;
    newest = null;
    if (last != null) {
      last.complete();
      dropEmpty(List.of(last));
    }
  }

  /** The files of one moment, which are kept until a later snapshot is durable. */
  public final class Sealed {
    private final List<MessageFile> filesThen = List.copyOf(files.values());
    private final long snapshot = folder.beginSnapshot(files.keySet());
    private final long droppedThen = droppedBytes;

    private Sealed() {}

    /** Describes the files; after {@link #force} if some were adopted from the log. */
    public List<RunFile> files() {
      return filesThen.stream().map(MessageFile::describe).toList();
    }

    /** Returns whether some files are batch files, of this log or of another replica's. */
    public boolean hasBatchFiles() {
      return filesThen.stream().anyMatch(file -> file.name.startsWith(RunFile.BATCH_PREFIX));
    }

    /** Makes the files durable. Blocks; called by the thread that writes snapshots. */
    public void force() {
      filesThen.forEach(file -> file.force(failure -> failedSync = failure));
      storage.syncDirectory(folder.directory());
    }

    /** Called once the snapshot is durable, so that files of earlier ones can be deleted. */
    public void durable() {
      folder.durable(snapshot);
      freedBytes = droppedThen;
    }
  }

  /** Completes all files for a snapshot of the present state. */
  public Sealed seal() {
    files.values().forEach(file -> fileBytes += file.measure());
    // An adopted file may be sparse from the start, so that no release would ever empty it.
    boolean moved = true;
    while (moved) {
      moved = emptyIfSparse(file -> file != newest);
    }
    complete();
    // A restored file has no blocks if the snapshot contained copies of them.
    empty().forEach(this::drop);
    if (finder != null) {
      finder.files.growTo(fullFileBytes());
    }
    return new Sealed();
  }

  private List<MessageFile> empty() {
    return files.values().stream().filter(file -> !blocks.containsKey(file)).toList();
  }

  /** Returns whether a snapshot would free enough space to be worth its cost. */
  public boolean wantsSnapshot() {
    long wasted = droppedBytes - freedBytes + empty().stream().mapToLong(each -> each.size).sum();
    return wasted >= Math.max(MIN_WASTED_BYTES, referring ? usedBytes / WASTED_PART : usedBytes);
  }

  /** Returns whether there is a file with blocks, or for the next ones. */
  public boolean hasFiles() {
    return !files.isEmpty();
  }

  /**
   * Throws if the sync of a file has failed. No later snapshot can include that file, so its owner
   * must stop; the next start writes the messages again from the log.
   */
  public void requireIntact() {
    StorageException failure = failedSync;
    if (failure != null) {
      throw new StorageException(
          "messages could not be synced; check the device and restart the node, which restores"
              + " them from its log: "
              + failure.getMessage(),
          failure);
    }
  }

  /** Returns whether the last block could not be written. */
  public boolean isFailing() {
    return failing;
  }

  /** Empties a nearly empty file if the files take more than twice the size of their blocks. */
  private boolean emptyIfSparse(Predicate<MessageFile> eligible) {
    return fileBytes > 2 * usedBytes && emptyOne(each -> each.isSparse() && eligible.test(each));
  }

  /**
   * Empties a file if there are too many unused bytes. Chunks in the heap may use the newer ones.
   */
  private void emptyIfWasteful() {
    long toleratedBytes = usedBytes / UNUSED_PART + 2 * fullFileBytes();
    if (fileBytes - usedBytes > toleratedBytes
        && files.values().stream().mapToLong(MessageFile::wastedBytes).sum() > toleratedBytes) {
      emptyOne(each -> each.wastedBytes() > each.usedBytes / UNUSED_PART);
    }
  }

  /** Moves the blocks of the least used {@code eligible} file; returns whether it was dropped. */
  private boolean emptyOne(Predicate<MessageFile> eligible) {
    return files.values().stream()
        .filter(eligible)
        .min(Comparator.comparingLong(each -> each.usedBytes))
        .filter(each -> each.usedBytes < storage.usableBytes() - RESERVED_BYTES)
        .map(this::moveAll)
        .orElse(false);
  }

  private boolean moveAll(MessageFile sparse) {
    try {
      List.copyOf(blocks.getOrDefault(sparse, Set.of())).forEach(each -> each.moveOutOf(sparse));
    } catch (StorageException e) {
      // The block stays in its file; the next release tries again.
      log.debug("message block not moved file={}", sparse.name, e);
      return false;
    }
    drop(sparse);
    return true;
  }

  private void dropEmpty(List<MessageFile> some) {
    for (MessageFile file : some) {
      if (file != newest && !blocks.containsKey(file)) {
        drop(file);
      }
    }
  }

  private void drop(MessageFile file) {
    if (files.remove(file.name, file)) {
      fileBytes -= file.size;
      droppedBytes += file.size;
      file.leave();
    }
  }

  @Override
  public void close() {
    complete();
    List.copyOf(files.values()).forEach(this::drop);
  }
}
