package io.quorate.replication.parameters.rows;

import io.quorate.core.RefusedException;
import io.quorate.core.storage.CorruptionException;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageException;
import io.quorate.core.storage.StorageFile;
import io.quorate.core.storage.io.StorageInput;
import io.quorate.replication.parameters.core.ParameterJobSettings;
import io.quorate.replication.parameters.core.ParameterResponse;
import io.quorate.replication.parameters.core.RowLayout;
import io.quorate.replication.parameters.core.SnapshotId;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.BitSet;
import java.util.Collection;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.IntFunction;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.zip.CRC32C;
import java.util.zip.CheckedInputStream;
import java.util.zip.CheckedOutputStream;
import java.util.zip.Checksum;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The snapshots of one job on this node's disk, each in a file {@code
 * job-NAME/cut-TERM-STEP-AGAIN}: it contains all rows, or those that changed since an earlier
 * snapshot, which the file names. A file appears when it is complete and durable.
 *
 * <p>Files that the job cannot read are never deleted: they may belong to other options, another
 * run or a newer release. {@link #describe} returns the reason.
 *
 * <p>A run is identified by the term in which it began. An empty file {@code run-TERM-has-CUT}
 * records the run of each snapshot, so that a run deletes only its own snapshots. A snapshot that
 * was restored from an archive has no placement, and the run of a later restore deletes it too.
 *
 * <p>Release 0.1 stored the snapshots of all jobs in the parent directory. They are read from
 * there, and moved here once a checkpoint of the job names them.
 *
 * <pre>
 *  int8      version, 1
 *  text      {@link RowLayout}
 *  text      the earlier cut that this one needs; empty if none
 *  int32     length of the placement, then its bytes
 *  slots     int8 1, then the slot, see {@link SlotFormat}
 *  int8      0
 *  int32     CRC32C of all before
 * </pre>
 */
final class SnapshotFileStore {
  private static final Logger log = LoggerFactory.getLogger(SnapshotFileStore.class);
  private static final String PREFIX = "cut-";
  private static final String ASIDE = "aside-";
  private static final String UNFINISHED = ".part";
  private static final Pattern RUN = Pattern.compile("run-(?<run>\\d{1,18})-has-(?<cut>.+)");
  private static final int VERSION = 1;

  /** A readable snapshot: the slots in its file, and the placement of that time. */
  record Snapshot(
      SnapshotId id,
      Optional<SnapshotId> before,
      BitSet slots,
      byte[] placement,
      long bytes,
      RowLayout layout,
      String path) {
    Snapshot movedTo(String other) {
      return new Snapshot(id, before, slots, placement, bytes, layout, other);
    }
  }

  private final Storage storage;
  private final String shared;
  private final String directory;
  private final ParameterJobSettings job;
  private final RowLayout layout;
  private final SlotFormat format;
  private final TreeMap<SnapshotId, Snapshot> snapshots = new TreeMap<>();

  /** Snapshots that cannot be used. */
  private final TreeMap<SnapshotId, ParameterResponse.Described> unusable = new TreeMap<>();

  /** The run of each snapshot, also recorded in the names of empty files. */
  private final Map<SnapshotId, Long> runs = new TreeMap<>();

  /** The present run. */
  private long run;

  /**
   * Opens the snapshots of {@code job}.
   *
   * @param shared the directory of the snapshots of all jobs; each job has a subdirectory
   */
  SnapshotFileStore(Storage storage, String shared, ParameterJobSettings job) {
    this.storage = storage;
    this.shared = shared;
    this.directory = directoryOf(shared, job);
    this.job = job;
    this.layout = job.layout();
    this.format = new SlotFormat(job);
    storage.createDirectories(directory);
    open(shared);
    open(directory);
    openRuns();
    for (Snapshot snapshot : List.copyOf(snapshots.values())) {
      if (chain(snapshot.id()).isEmpty()) {
        snapshots.remove(snapshot.id());
        unusable.put(
            snapshot.id(),
            new ParameterResponse.Described(
                snapshot.layout().toString(),
                snapshot.path()
                    + " needs another file, which is missing: "
                    + snapshot.before().get()));
      }
    }
    unusable.forEach((id, found) ->
        log.warn("rows unusable, files kept job={} reason={}", job.name, found.problem()));
  }

  /** The directory of the files of {@code job}. */
  static String directoryOf(String shared, ParameterJobSettings job) {
    return shared + "/job-" + job.name;
  }

  private void open(String from) {
    for (String name : storage.list(from)) {
      String path = from + "/" + name;
      if (name.startsWith(PREFIX) && name.endsWith(UNFINISHED)) {
        storage.delete(path);
      } else if (name.startsWith(PREFIX)) {
        open(path, name.substring(PREFIX.length()));
      }
    }
  }

  private void openRuns() {
    for (String name : storage.list(directory)) {
      Matcher run = RUN.matcher(name);
      if (run.matches()) {
        runs.put(SnapshotId.parse(run.group("cut")), Long.parseLong(run.group("run")));
      }
    }
  }

  private void open(String path, String name) {
    SnapshotId id;
    try {
      id = SnapshotId.parse(name);
    } catch (IllegalArgumentException e) {
      // The file does not belong to this class.
      return;
    }
    Optional<RowLayout> found = Optional.empty();
    try {
      found = Optional.of(layoutOf(path));
      String differences = found.get().differences(layout);
      if (differences.isEmpty()) {
        snapshots.put(id, read(id, path, found.get(), number -> null));
        unusable.remove(id);
        return;
      }
      unusable.put(
          id,
          new ParameterResponse.Described(
              found.get().toString(), path + " differs in " + differences));
    } catch (StorageException | IllegalArgumentException e) {
      String text = found.map(RowLayout::toString).orElse("");
      unusable.put(id, new ParameterResponse.Described(text, e.getMessage()));
    }
  }

  private RowLayout layoutOf(String path) {
    try (StorageFile file = storage.openToRead(path)) {
      DataInputStream in = new DataInputStream(new StorageInput(file, 0));
      int version = in.readByte();
      if (version != VERSION) {
        throw new StorageException(
            path + " has version " + version + ", expected " + VERSION + ": use a newer release");
      }
      return RowLayout.parse(in.readUTF());
    } catch (IOException e) {
      throw damaged(path, e);
    }
  }

  private static CorruptionException damaged(String path, Exception problem) {
    return new CorruptionException(path, 0, String.valueOf(problem));
  }

  Collection<Snapshot> all() {
    return snapshots.values();
  }

  Optional<Snapshot> newest() {
    return snapshots.isEmpty() ? Optional.empty() : Optional.of(snapshots.lastEntry().getValue());
  }

  /** The slots in {@code id}; empty if there is no such snapshot. */
  BitSet slots(SnapshotId id) {
    Snapshot snapshot = snapshots.get(id);
    return snapshot == null ? new BitSet() : snapshot.slots();
  }

  /** The layout of a snapshot and the reason why it cannot be used. */
  ParameterResponse.Described describe(SnapshotId id) {
    Snapshot snapshot = snapshots.get(id);
    return snapshot == null
        ? unusable.getOrDefault(id, new ParameterResponse.Described("", ""))
        : new ParameterResponse.Described(snapshot.layout().toString(), "");
  }

  /** The snapshots needed to read {@code id}, in order; empty if one is missing. */
  Deque<Snapshot> chain(SnapshotId id) {
    Deque<Snapshot> chain = new ArrayDeque<>();
    for (Optional<SnapshotId> next = Optional.of(id); next.isPresent(); ) {
      Snapshot snapshot = snapshots.get(next.get());
      if (snapshot == null) {
        return new ArrayDeque<>();
      }
      chain.addFirst(snapshot);
      next = snapshot.before();
    }
    return chain;
  }

  /** Returns whether the next snapshot may be written as the changes since {@code id}. */
  boolean isBase(SnapshotId id) {
    long whole = 0;
    long changes = 0;
    for (Snapshot snapshot : chain(id)) {
      if (!snapshot.layout().equals(layout)) {
        return false;
      }
      whole += snapshot.before().isEmpty() ? snapshot.bytes() : 0;
      changes += snapshot.before().isEmpty() ? 0 : snapshot.bytes();
    }
    return whole > changes;
  }

  /**
   * Restores slots as of {@code id}.
   *
   * @param target returns the slot to fill for each number; null for slots that are not wanted
   */
  void restore(SnapshotId id, IntFunction<RowSlot> target) {
    claim(id);
    BitSet slots = slots(id);
    for (Snapshot snapshot : chain(id)) {
      read(
          snapshot.id(),
          snapshot.path(),
          snapshot.layout(),
          slot -> slots.get(slot) ? target.apply(slot) : null);
    }
  }

  /**
   * Moves the files for {@code id} into the directory of the job, since a checkpoint of the job
   * names the snapshot.
   */
  private void claim(SnapshotId id) {
    for (Snapshot snapshot : chain(id)) {
      String own = path(snapshot.id());
      if (!snapshot.path().equals(own)) {
        storage.rename(snapshot.path(), own);
        storage.syncDirectory(directory);
        storage.syncDirectory(shared);
        snapshots.put(snapshot.id(), snapshot.movedTo(own));
      }
    }
  }

  private String path(SnapshotId id) {
    return directory + "/" + PREFIX + id;
  }

  private Snapshot read(SnapshotId id, String path, RowLayout form, IntFunction<RowSlot> target) {
    try (StorageFile file = storage.openToRead(path)) {
      Checksum crc = new CRC32C();
      DataInputStream in =
          new DataInputStream(new CheckedInputStream(new StorageInput(file, 0), crc));
      in.readByte();
      in.readUTF();
      Optional<SnapshotId> before =
          Optional.of(in.readUTF()).filter(name -> !name.isEmpty()).map(SnapshotId::parse);
      if (before.isPresent() && before.get().compareTo(id) >= 0) {
        // Prevents an endless loop between two snapshots that refer to each other.
        throw new CorruptionException(path, 0, "it depends on a later snapshot, " + before.get());
      }
      byte[] placement = in.readNBytes(in.readInt());
      BitSet slots = new BitSet();
      while (in.readByte() == 1) {
        int number = format.readNumber(in);
        slots.set(number);
        RowSlot slot = target.apply(number);
        if (slot == null) {
          format.skip(in, form);
        } else {
          format.read(in, slot, form, id.step());
        }
      }
      int expected = (int) crc.getValue();
      int found = in.readInt();
      if (found != expected) {
        throw new CorruptionException(
            path, file.size(), "expected CRC " + expected + ", found " + found);
      }
      return new Snapshot(id, before, slots, placement, file.size(), form, path);
    } catch (IOException | RuntimeException e) {
      throw e instanceof StorageException known ? known : damaged(path, e);
    }
  }

  /** Reads and verifies the file of {@code id} at {@code path}; may be called by another thread. */
  Snapshot verified(SnapshotId id, String path) {
    return read(id, path, layoutOf(path), number -> null);
  }

  /** Makes {@code merged} the file of its snapshot, unless this node is writing that snapshot. */
  void replaceWith(Snapshot merged) {
    SnapshotId id = merged.id();
    if (storage.exists(path(id) + UNFINISHED) || unusable.containsKey(id)) {
      throw new RefusedException("snapshot " + id + " is being written, or is unusable");
    }
    claim(id);
    storage.rename(merged.path(), path(id));
    storage.syncDirectory(directory);
    snapshots.put(id, merged.movedTo(path(id)));
  }

  static void writeHeader(
      DataOutputStream out, RowLayout layout, Optional<SnapshotId> before, byte[] placement)
      throws IOException {
    out.writeByte(VERSION);
    out.writeUTF(layout.toString());
    out.writeUTF(before.map(SnapshotId::toString).orElse(""));
    out.writeInt(placement.length);
    out.write(placement);
  }

  /** Starts to write a snapshot that refers to {@code before}, if present. */
  Writer write(SnapshotId id, Optional<SnapshotId> before, byte[] placement) {
    return new Writer(id, before, placement);
  }

  /**
   * Deletes the snapshots of this run that no checkpoint needs any more. Those of other runs stay,
   * except the copies of earlier restores.
   *
   * @param base the snapshot from which the run started in {@code term}
   * @param kept the snapshots in checkpoints
   * @param published the newest of them; later ones are not in a checkpoint yet
   * @param term the term of the snapshots that are written now
   */
  void keep(SnapshotId base, Collection<SnapshotId> kept, SnapshotId published, long term) {
    run = runs.getOrDefault(base, term);
    Set<Long> terms = new TreeSet<>(Set.of(term));
    Set<SnapshotId> needed = new TreeSet<>();
    for (SnapshotId id : kept) {
      claim(id);
      terms.add(id.term());
      chain(id).forEach(snapshot -> needed.add(snapshot.id()));
    }
    needed.forEach(this::note);
    snapshots
        .tailMap(published)
        .keySet()
        .forEach(id -> chain(id).forEach(snapshot -> needed.add(snapshot.id())));
    for (Snapshot snapshot : List.copyOf(snapshots.values())) {
      boolean own =
          runs.containsKey(snapshot.id())
              ? runs.get(snapshot.id()) == run
              : terms.contains(snapshot.id().term()) && snapshot.path().equals(path(snapshot.id()));
      if (!needed.contains(snapshot.id()) && (own || isEarlierRestore(snapshot.id(), base))) {
        snapshots.remove(snapshot.id());
        storage.delete(snapshot.path());
        Optional.ofNullable(runs.remove(snapshot.id()))
            .ifPresent(itsRun -> storage.delete(note(itsRun, snapshot.id())));
      }
    }
  }

  /** Returns whether both snapshots came from an archive, and no snapshot builds on {@code id}. */
  private boolean isEarlierRestore(SnapshotId id, SnapshotId base) {
    return isRestored(id)
        && isRestored(base)
        && snapshots.values().stream().noneMatch(its -> its.before().equals(Optional.of(id)));
  }

  private boolean isRestored(SnapshotId id) {
    return snapshots.containsKey(id) && snapshots.get(id).placement().length == 0;
  }

  /**
   * Deletes the snapshots in the directory of this job, the newest first, and returns their number.
   */
  int deleteAll() {
    List<Snapshot> own =
        snapshots.descendingMap().values().stream()
            .filter(snapshot -> snapshot.path().equals(path(snapshot.id())))
            .toList();
    for (Snapshot snapshot : own) {
      snapshots.remove(snapshot.id());
      storage.delete(snapshot.path());
    }
    runs.forEach((id, itsRun) -> storage.delete(note(itsRun, id)));
    runs.clear();
    storage.syncDirectory(directory);
    return own.size();
  }

  private void note(SnapshotId id) {
    if (runs.putIfAbsent(id, run) == null) {
      try {
        storage.create(note(run, id)).close();
      } catch (StorageException e) {
        // Without the record, the snapshot may stay on the disk for longer.
        log.debug("run of a snapshot not recorded snapshot={}", id, e);
      }
    }
  }

  private String note(long run, SnapshotId id) {
    return directory + "/run-" + run + "-has-" + id;
  }

  /** A snapshot that is being written, slot by slot. */
  final class Writer {
    private final SnapshotId id;
    private final Optional<SnapshotId> before;
    private final byte[] placement;
    private final String path;
    private final StorageFile file;
    private final FileOutput output;
    private final Checksum crc = new CRC32C();
    private final DataOutputStream out;
    private final BitSet slots = new BitSet();

    private Writer(SnapshotId id, Optional<SnapshotId> before, byte[] placement) {
      this.id = id;
      this.before = before;
      this.placement = placement;
      this.path = path(id);
      if (unusable.containsKey(id) && storage.exists(path)) {
        storage.rename(path, directory + "/" + ASIDE + id);
      }
      storage.delete(path + UNFINISHED);
      this.file = storage.create(path + UNFINISHED);
      this.output = new FileOutput(file);
      this.out = new DataOutputStream(new CheckedOutputStream(output, crc));
      write(() -> writeHeader(out, layout, before, placement));
    }

    SnapshotId id() {
      return id;
    }

    /** Writes the current state of {@code slot}: its changes if they suffice, or else all rows. */
    void add(RowSlot slot) {
      boolean whole =
          before
              .filter(slot.tables[0]::isNewest)
              .filter(base -> slots(base).get(slot.number))
              .isEmpty();
      write(() -> {
        out.writeByte(1);
        format.write(out, slot, whole);
      });
      slots.set(slot.number);
    }

    /** Ends the file; {@link #makeDurable} comes next. */
    void end() {
      write(() -> {
        out.writeByte(0);
        out.writeInt((int) crc.getValue());
      });
      output.flush();
    }

    /** Waits for the disk; may be called by another thread. */
    void makeDurable() {
      file.force(true);
      file.close();
      storage.rename(path + UNFINISHED, path);
      storage.syncDirectory(directory);
    }

    /** Adds the snapshot to {@link #all}, once it is durable. */
    void publish() {
      snapshots.put(id, new Snapshot(id, before, slots, placement, output.size(), layout, path));
      note(id);
    }

    /** Discards the snapshot. */
    void abandon() {
      file.close();
      storage.delete(path + UNFINISHED);
    }

    private void write(Part part) {
      try {
        part.write();
      } catch (IOException e) {
        throw new AssertionError("storage fails in another way", e);
      }
    }
  }

  private interface Part {
    void write() throws IOException;
  }
}
