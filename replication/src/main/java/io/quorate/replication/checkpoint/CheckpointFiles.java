package io.quorate.replication.checkpoint;

import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.storage.CorruptionException;
import io.quorate.core.storage.NoSpaceException;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageException;
import io.quorate.core.storage.StorageFile;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.function.BiConsumer;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The files of the checkpoints of one node. Each has a directory of its own:
 *
 * <pre>
 * DIRECTORY/ID/SHARD...    written and forced first, their names synced
 * DIRECTORY/ID/manifest    written beside, forced, renamed here last: now the checkpoint exists
 * DIRECTORY/ID/pinned      if it must not be collected; empty, or the pin's holder in UTF-8
 * DIRECTORY/ID/archived    if it was uploaded to an archive, or downloaded from one
 * DIRECTORY/ID/saving      locked by whoever writes the checkpoint
 * DIRECTORY/spare          an empty marker, present until an application opens the store here
 * DIRECTORY/pin-changes/   see {@link PinChangeFiles}
 * </pre>
 *
 * <p>A directory without a manifest is a save that did not finish, or a deletion that did not
 * (the manifest goes first); {@link #sweep} removes it unless somebody holds its lock. A damaged
 * checkpoint keeps its files under the manifest name {@code manifest.bad}, for a person to look at.
 *
 * <p>All methods block. Different shards may be written by different threads; everything else
 * belongs to one thread at a time.
 */
final class CheckpointFiles {
  private static final Logger log = LoggerFactory.getLogger(CheckpointFiles.class);
  private static final String MANIFEST = "manifest";
  private static final String BAD = "manifest.bad";
  private static final String PIN = "pinned";
  private static final String ARCHIVED = "archived";
  private static final String SPARE = "spare";
  /** Not a shard name: shards are kept apart from our own files by this prefix. */
  private static final String SHARD_PREFIX = "shard-";
  private static final int ATTEMPTS = 10;
  private static final int MAX_MANIFEST_BYTES = 16 << 20;
  private static final int BUFFER_BYTES = 1 << 18;

  private final Storage storage;
  private final String directory;
  private final CheckpointLockTable locks;
  private volatile BiConsumer<CheckpointId, Optional<String>> pinListener = (_, _) -> {};

  /** The checkpoints that were damaged when they were last read whole. */
  private final Set<CheckpointId> damaged = new ConcurrentSkipListSet<>();

  private final Busy busy;
  private final CheckpointSpaceReclaimer space;
  private final CheckpointListingCache listing = new CheckpointListingCache(this);

  CheckpointFiles(Storage storage, String directory) {
    this(storage, directory, new Busy());
  }

  CheckpointFiles(Storage storage, String directory, Busy busy) {
    this.busy = busy;
    this.space = new CheckpointSpaceReclaimer(this, busy);
    this.storage = storage;
    this.directory = directory;
    this.locks = new CheckpointLockTable(storage);
  }

  long usableBytes() {
    return storage.usableBytes();
  }

  /** The size of all checkpoints, even of those with a damaged manifest. */
  long usedBytes() {
    long bytes = 0;
    for (CheckpointId id : committed()) {
      for (String name : storage.list(path(id))) {
        if (name.startsWith(SHARD_PREFIX)) {
          try (StorageFile file = storage.openToRead(path(id) + "/" + name)) {
            bytes += file.size();
          }
        }
      }
    }
    return bytes;
  }

  /** Records that an application has opened the store on this node. */
  void adopt() {
    storage.createDirectories(directory);
    if (areSpare()) {
      storage.delete(directory + "/" + SPARE);
      storage.syncDirectory(directory);
    }
  }

  /** Returns whether {@link #adopt} has never been called on this disk. */
  boolean areSpare() {
    return !storage.exists(directory) || storage.exists(directory + "/" + SPARE);
  }

  /** Creates the directory of a checkpoint, and marks a new store directory as a spare's. */
  private void createDirectory(CheckpointId id) {
    if (!storage.exists(directory)) {
      storage.createDirectories(directory);
      storage.replace(directory + "/" + SPARE, new byte[0]);
    }
    storage.createDirectories(path(id));
  }

  /** The checkpoints that must not be deleted now. */
  Busy busy() {
    return busy;
  }

  /**
   * Makes room for the shards of the next checkpoint: its sequence is above {@code highest} and all
   * that are here, whoever has saved them.
   */
  CheckpointId prepareNext(long highest, NodeId origin) {
    long sequence = Math.max(highest, highestSequence());
    for (int attempt = 1; ; attempt++) {
      CheckpointId id = new CheckpointId(++sequence, origin);
      try {
        prepare(id);
        return id;
      } catch (NoSpaceException e) {
        throw e;
      } catch (StorageException e) {
        // Another store may begin the same one at this moment, or sweep what it takes for a rest.
        if (attempt == ATTEMPTS) {
          throw e;
        }
      }
    }
  }

  /** Makes room for the shards of {@code id}. */
  void prepare(CheckpointId id) {
    listing.invalidate(id);
    space.run(
        () -> {
          createDirectory(id);
          locks.take(path(id));
        });
  }

  /**
   * Prepares the download of a checkpoint, and deletes the remains of earlier attempts.
   *
   * @return false if the checkpoint is here and intact, so that no download is needed
   * @throws StorageException with the problem {@code LOCKED} if another store is writing it
   */
  boolean prepareDownload(CheckpointInfo info) {
    CheckpointId id = info.id();
    space.run(
        () -> {
          createDirectory(id);
          locks.takeBeyondClose(path(id));
        });
    boolean isNeeded = false;
    try {
      if (!(isCommitted(id) && judge(id).isGood() && info(id).equals(info))) {
        deleteContents(id);
        isNeeded = true;
      }
      return isNeeded;
    } finally {
      if (!isNeeded) {
        locks.release(path(id));
      }
    }
  }

  /** Deletes a failed download and releases its lock. A pin stays for the next attempt. */
  void abandonDownload(CheckpointId id) {
    try {
      if (pinned(id)) {
        deleteContents(id);
      } else {
        delete(id);
      }
    } finally {
      locks.release(path(id));
    }
  }

  /** Deletes the manifest, then all other files except the pin and the lock. */
  private void deleteContents(CheckpointId id) {
    String at = path(id);
    listing.change(id, () -> storage.delete(at + "/" + MANIFEST));
    storage.syncDirectory(at);
    for (String name : storage.list(at)) {
      if (!name.equals(PIN) && !name.equals(CheckpointLockTable.FILE)) {
        storage.delete(at + "/" + name);
      }
    }
  }

  /** Writes and forces one shard. */
  ShardInfo writeShard(CheckpointId id, String name, ShardSource source) throws IOException {
    return writeShards(id, List.of(Map.entry(name, source))).getFirst();
  }

  /**
   * Writes and forces some shards, at least one. All are written before the first is forced, so
   * that their syncs share the file system's work on the directory.
   */
  List<ShardInfo> writeShards(CheckpointId id, List<Map.Entry<String, ShardSource>> sources)
      throws IOException {
    List<ShardInfo> written = new ArrayList<>();
    writeRest(id, sources, written);
    return written;
  }

  /** Recurses, so that each file stays open until it is forced, and is closed after any failure. */
  private void writeRest(
      CheckpointId id, List<Map.Entry<String, ShardSource>> sources, List<ShardInfo> written)
      throws IOException {
    Map.Entry<String, ShardSource> next = sources.get(written.size());
    try (StorageFile file = space.call(() -> storage.create(shardPath(id, next.getKey())))) {
      ShardOutput out = new ShardOutput(file, space, BUFFER_BYTES);
      next.getValue().writeTo(out);
      written.add(out.finish(next.getKey()));
      if (written.size() < sources.size()) {
        writeRest(id, sources, written);
      }
      file.force(true);
    }
  }

  /** Appends to a shard that arrives in pieces from a peer; returns its length now. */
  void writeChunk(CheckpointId id, String name, long offset, byte[] chunk) {
    String path = shardPath(id, name);
    boolean there = storage.exists(path);
    try (StorageFile file = there ? storage.open(path) : storage.create(path)) {
      space.run(() -> file.write(offset, ByteBuffer.wrap(chunk)));
    }
  }

  /** Forces a shard whose pieces have all arrived. */
  void forceShard(CheckpointId id, String name) {
    try (StorageFile file = storage.open(shardPath(id, name))) {
      file.force(true);
    }
  }

  /** Makes the checkpoint exist: after this returns it survives any crash. */
  void commit(CheckpointInfo info) {
    damaged.remove(info.id());
    String at = path(info.id());
    storage.syncDirectory(at);
    byte[] manifest = ManifestCodec.INSTANCE.encode(info);
    space.run(() -> storage.replace(at + "/" + MANIFEST, manifest));
    storage.syncDirectory(directory);
    locks.release(at);
  }

  /** The checkpoints that exist, newest first; those whose manifest is damaged are not told. */
  List<CheckpointId> committed() {
    List<CheckpointId> ids = new ArrayList<>();
    for (CheckpointId id : all()) {
      if (isCommitted(id)) {
        ids.add(0, id);
      }
    }
    return ids;
  }

  /** The checkpoints and their pins, mostly from a {@link CheckpointListingCache}. */
  CheckpointHolderSurvey.Listed listed() {
    return listing.list(all());
  }

  /** Returns whether {@code id} is one of {@link #committed}. */
  boolean isCommitted(CheckpointId id) {
    return storage.exists(path(id) + "/" + MANIFEST);
  }

  /** The highest sequence that was ever begun here, 0 if none. */
  long highestSequence() {
    return all().stream().mapToLong(CheckpointId::sequence).max().orElse(0);
  }

  /** Those that were set aside as damaged and are still here. */
  List<CheckpointId> setAside() {
    return all().stream()
        .filter(id -> storage.exists(path(id) + "/" + BAD))
        .filter(id -> !isCommitted(id))
        .toList();
  }

  /**
   * Reads the manifest.
   *
   * @throws CorruptionException if it is damaged
   * @throws StorageException if it cannot be read, or is of a newer release
   */
  CheckpointInfo info(CheckpointId id) {
    return readManifest(id, MANIFEST);
  }

  /** As {@link #info}, for a checkpoint that was set aside. */
  CheckpointInfo setAsideInfo(CheckpointId id) {
    return readManifest(id, BAD);
  }

  private CheckpointInfo readManifest(CheckpointId id, String name) {
    String path = path(id) + "/" + name;
    try (StorageFile file = storage.openToRead(path)) {
      if (file.size() > MAX_MANIFEST_BYTES) {
        throw new CorruptionException(path, 0, "a manifest of " + file.size() + " bytes");
      }
      byte[] bytes = new byte[(int) file.size()];
      file.read(0, ByteBuffer.wrap(bytes));
      if (ManifestCodec.isNewer(bytes)) {
        throw new StorageException(
            path + " was written by a newer release, in form " + bytes[0] + "; the file was not"
                + " changed");
      }
      CheckpointInfo info = ManifestCodec.INSTANCE.decode(bytes);
      if (!info.id().equals(id)) {
        throw new CorruptionException(path, 0, "the manifest of " + info.id());
      }
      return info;
    } catch (MalformedException e) {
      throw new CorruptionException(path, 0, e.getMessage());
    }
  }

  /** Reads every byte of the checkpoint and compares it with the manifest. */
  CheckpointVerdict judge(CheckpointId id) {
    CheckpointVerdict verdict = readWhole(id);
    if (!verdict.isGood()) {
      listing.invalidate(id);
    }
    if (verdict.state() == CheckpointVerdict.State.DAMAGED) {
      damaged.add(id);
    } else {
      damaged.remove(id);
    }
    return verdict;
  }

  /** Returns whether {@link #judge} has found the present files damaged. Never blocks. */
  boolean isKnownDamaged(CheckpointId id) {
    return damaged.contains(id);
  }

  private CheckpointVerdict readWhole(CheckpointId id) {
    try {
      CheckpointInfo info = info(id);
      for (ShardInfo shard : info.shards()) {
        if (!storage.exists(shardPath(id, shard.name()))) {
          return new CheckpointVerdict(CheckpointVerdict.State.INCOMPLETE, "shard " + shard.name() + " is missing");
        }
      }
      verifyShards(info);
      return CheckpointVerdict.GOOD;
    } catch (StorageException e) {
      return isCommitted(id)
          ? CheckpointVerdict.of(e)
          : new CheckpointVerdict(CheckpointVerdict.State.GONE, "it has been deleted");
    }
  }

  /**
   * As {@link #judge}.
   *
   * @return what is wrong with it; nothing if it is good
   */
  Optional<String> verify(CheckpointId id) {
    CheckpointVerdict verdict = judge(id);
    return verdict.isGood() ? Optional.empty() : Optional.of(verdict.problem());
  }

  /**
   * Reads every byte of the shards, whether or not they are committed.
   *
   * @throws StorageException if they are not what {@code info} says
   */
  void verifyShards(CheckpointInfo info) {
    for (ShardInfo shard : info.shards()) {
      try {
        copy(info.id(), shard, OutputStream.nullOutputStream());
      } catch (IOException e) {
        throw new AssertionError("nowhere cannot fail", e);
      }
    }
  }

  /**
   * Writes a shard to {@code out} and verifies it meanwhile.
   *
   * @throws CorruptionException if it is not what the manifest says; {@code out} has got what was
   *     read until then and must be thrown away
   */
  void copy(CheckpointId id, ShardInfo shard, OutputStream out) throws IOException {
    String path = shardPath(id, shard.name());
    try (StorageFile file = storage.openToRead(path)) {
      if (file.size() != shard.bytes()) {
        throw new CorruptionException(
            path, file.size(), shard.bytes() + " bytes expected, " + file.size() + " found");
      }
      ShardDigest digest = new ShardDigest();
      byte[] buffer = new byte[(int) Math.max(1, Math.min(BUFFER_BYTES, shard.bytes()))];
      for (long at = 0; at < shard.bytes(); ) {
        int wanted = (int) Math.min(buffer.length, shard.bytes() - at);
        int count = file.read(at, ByteBuffer.wrap(buffer, 0, wanted));
        if (count < wanted) {
          throw new CorruptionException(path, at + count, "the file ends early");
        }
        digest.update(buffer, 0, count);
        out.write(buffer, 0, count);
        at += count;
      }
      digest.expect(path, shard);
    }
  }

  /** Reads a piece of a shard, shorter than asked for only at its end. */
  byte[] read(CheckpointId id, String name, long offset, int maxBytes) {
    try (StorageFile file = storage.openToRead(shardPath(id, name))) {
      int length = (int) Math.max(0, Math.min(maxBytes, file.size() - offset));
      byte[] piece = new byte[length];
      file.read(offset, ByteBuffer.wrap(piece));
      return piece;
    }
  }

  /** Takes a damaged checkpoint out of use but keeps its files. */
  void quarantine(CheckpointId id) {
    listing.change(id, () -> storage.rename(path(id) + "/" + MANIFEST, path(id) + "/" + BAD));
    storage.syncDirectory(path(id));
  }

  boolean pinned(CheckpointId id) {
    return storage.exists(path(id) + "/" + PIN);
  }

  boolean isPinnedBy(CheckpointId id, String holder) {
    return pinOf(id).equals(Optional.of(holder));
  }

  /** The holder of the pin, which may be an empty text; empty if there is no pin. */
  Optional<String> pinOf(CheckpointId id) {
    if (!pinned(id)) {
      return Optional.empty();
    }
    try (StorageFile file = storage.openToRead(path(id) + "/" + PIN)) {
      byte[] holder = new byte[(int) Math.min(BUFFER_BYTES, file.size())];
      file.read(0, ByteBuffer.wrap(holder));
      return Optional.of(new String(holder, StandardCharsets.UTF_8));
    }
  }

  /** A pin without a holder, which is empty, replaces any other pin. */
  void pin(CheckpointId id, String holder) {
    Optional<String> former = pinOf(id);
    if (holder.isEmpty() ? !former.equals(Optional.of(holder)) : former.isEmpty()) {
      writePin(id, holder);
      pinListener.accept(id, Optional.of(holder));
      former.ifPresent(_ -> pinListener.accept(id, former));
    }
  }

  /** As {@link #pin}, for a pin that was found on a peer, which may have missed its removal. */
  void copyPin(CheckpointId id, String holder) {
    if (pinned(id)) {
      pin(id, holder);
    } else {
      writePin(id, holder);
      pinListener.accept(id, Optional.empty());
    }
  }

  private void writePin(CheckpointId id, String holder) {
    listing.change(id, () -> storage.replace(path(id) + "/" + PIN, Codec.STRING.encode(holder)));
  }

  /** Reports the holder of each pin that is set or removed, and no holder for a copied pin. */
  void onPinChanged(BiConsumer<CheckpointId, Optional<String>> listener) {
    pinListener = listener;
  }

  void unpin(CheckpointId id) {
    Optional<String> holder = pinOf(id);
    listing.change(id, () -> storage.delete(path(id) + "/" + PIN));
    storage.syncDirectory(path(id));
    holder.ifPresent(_ -> pinListener.accept(id, holder));
  }

  PinChangeFiles pinChanges() {
    return new PinChangeFiles(storage, directory + "/pin-changes");
  }

  boolean wasArchived(CheckpointId id) {
    return storage.exists(path(id) + "/" + ARCHIVED);
  }

  /** Records that an archive has the checkpoint. A lost record only costs a repeated upload. */
  void markArchived(CheckpointId id) {
    try {
      if (!wasArchived(id)) {
        storage.create(path(id) + "/" + ARCHIVED).close();
      }
    } catch (StorageException e) {
      log.debug("checkpoint not marked as archived id={}", id, e);
    }
  }

  /** Deletes a checkpoint, or what there is of it. */
  void delete(CheckpointId id) {
    damaged.remove(id);
    String at = path(id);
    if (!storage.exists(at)) {
      return;
    }
    listing.change(id, () -> storage.delete(at + "/" + MANIFEST));
    storage.syncDirectory(at);
    for (String name : storage.list(at)) {
      storage.delete(at + "/" + name);
    }
    storage.syncDirectory(at);
    storage.delete(at);
    storage.syncDirectory(directory);
    locks.release(at);
  }

  /**
   * Removes what unfinished saves and deletions have left, except {@code busy} ones and those that
   * another store is saving, in this process or another one.
   */
  void sweep(Set<CheckpointId> busy) {
    for (CheckpointId id : all()) {
      if (!busy.contains(id) && isUnfinished(id) && locks.mayDelete(path(id))) {
        if (isUnfinished(id)) {
          delete(id);
        } else {
          locks.release(path(id));
        }
      }
    }
  }

  private boolean isUnfinished(CheckpointId id) {
    // A pin without a manifest remains from a failed repair, and protects the archived copy.
    return !isCommitted(id) && !storage.exists(path(id) + "/" + BAD) && !pinned(id);
  }

  /** Lets others sweep what was not finished here, except what {@code writing} are still. */
  void close(Set<CheckpointId> writing) {
    locks.close(writing.stream().map(this::path).collect(Collectors.toSet()));
  }

  private Set<CheckpointId> all() {
    Set<CheckpointId> ids = new TreeSet<>();
    for (String name : storage.list(directory)) {
      try {
        ids.add(CheckpointId.parse(name));
      } catch (IllegalArgumentException e) {
        // Not ours: somebody else's file in our directory is left alone.
        continue;
      }
    }
    return ids;
  }

  private String path(CheckpointId id) {
    return directory + "/" + id;
  }

  private String shardPath(CheckpointId id, String name) {
    ShardInfo.checkName(name);
    return path(id) + "/" + SHARD_PREFIX + name;
  }
}
