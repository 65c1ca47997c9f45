package io.quorate.replication.parameters.rows;

import io.quorate.core.RefusedException;
import io.quorate.core.storage.CorruptionException;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageException;
import io.quorate.core.storage.StorageFile;
import io.quorate.core.storage.io.StorageInput;
import io.quorate.replication.parameters.core.CutId;
import io.quorate.replication.parameters.core.ParameterJobSettings;
import io.quorate.replication.parameters.core.ParameterResponse;
import io.quorate.replication.parameters.core.RowLayout;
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
 * The cuts of one job on this node's disk, each in a file {@code job-NAME/cut-TERM-STEP-AGAIN}: it
 * contains all rows, or those that changed since an earlier cut, which the file names. A file
 * appears when it is complete and durable.
 *
 * <p>Files that the job cannot read are never deleted: they may belong to other options, another
 * run or a newer release. {@link #describe} returns the reason.
 *
 * <p>A run is identified by the term in which it began. An empty file {@code run-TERM-has-CUT}
 * records the run of each cut, so that a run deletes only its own cuts.
 *
 * <p>Release 0.1 stored the cuts of all jobs in the parent directory. They are read from there, and
 * moved here once a checkpoint of the job names them.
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
final class CutFileStore {
  private static final Logger log = LoggerFactory.getLogger(CutFileStore.class);
  private static final String PREFIX = "cut-";
  private static final String ASIDE = "aside-";
  private static final String UNFINISHED = ".part";
  private static final Pattern RUN = Pattern.compile("run-(?<run>\\d{1,18})-has-(?<cut>.+)");
  private static final int VERSION = 1;

  /** A readable cut: the slots in its file, and the placement of that time. */
  record Cut(
      CutId id,
      Optional<CutId> before,
      BitSet slots,
      byte[] placement,
      long bytes,
      RowLayout layout,
      String path) {}

  private final Storage storage;
  private final String shared;
  private final String directory;
  private final ParameterJobSettings job;
  private final RowLayout layout;
  private final SlotFormat format;
  private final TreeMap<CutId, Cut> cuts = new TreeMap<>();

  /** Cuts that cannot be used. */
  private final TreeMap<CutId, ParameterResponse.Described> unusable = new TreeMap<>();

  /** The run of each cut, also recorded in the names of empty files. */
  private final Map<CutId, Long> runs = new TreeMap<>();

  /** The present run. */
  private long run;

  /**
   * Opens the cuts of {@code job}.
   *
   * @param shared the directory of the cuts of all jobs; each job has a subdirectory
   */
  CutFileStore(Storage storage, String shared, ParameterJobSettings job) {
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
    for (Cut cut : List.copyOf(cuts.values())) {
      if (chain(cut.id()).isEmpty()) {
        cuts.remove(cut.id());
        unusable.put(
            cut.id(),
            new ParameterResponse.Described(
                cut.layout().toString(),
                cut.path() + " needs another file, which is missing: " + cut.before().get()));
      }
    }
    unusable.forEach(
        (id, found) ->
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
        runs.put(CutId.parse(run.group("cut")), Long.parseLong(run.group("run")));
      }
    }
  }

  private void open(String path, String name) {
    CutId id;
    try {
      id = CutId.parse(name);
    } catch (IllegalArgumentException e) {
      // The file does not belong to this class.
      return;
    }
    Optional<RowLayout> found = Optional.empty();
    try {
      found = Optional.of(layoutOf(path));
      String differences = found.get().differences(layout);
      if (differences.isEmpty()) {
        cuts.put(id, read(id, path, found.get(), number -> null));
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

  Collection<Cut> all() {
    return cuts.values();
  }

  Optional<Cut> newest() {
    return cuts.isEmpty() ? Optional.empty() : Optional.of(cuts.lastEntry().getValue());
  }

  /** The slots in {@code id}; empty if there is no such cut. */
  BitSet slots(CutId id) {
    Cut cut = cuts.get(id);
    return cut == null ? new BitSet() : cut.slots();
  }

  /** The layout of a cut and the reason why it cannot be used. */
  ParameterResponse.Described describe(CutId id) {
    Cut cut = cuts.get(id);
    return cut == null
        ? unusable.getOrDefault(id, new ParameterResponse.Described("", ""))
        : new ParameterResponse.Described(cut.layout().toString(), "");
  }

  /** The cuts needed to read {@code id}, in order; empty if one is missing. */
  Deque<Cut> chain(CutId id) {
    Deque<Cut> chain = new ArrayDeque<>();
    for (Optional<CutId> next = Optional.of(id); next.isPresent(); ) {
      Cut cut = cuts.get(next.get());
      if (cut == null) {
        return new ArrayDeque<>();
      }
      chain.addFirst(cut);
      next = cut.before();
    }
    return chain;
  }

  /** Returns whether the next cut may be written as the changes since {@code id}. */
  boolean isBase(CutId id) {
    long whole = 0;
    long changes = 0;
    for (Cut cut : chain(id)) {
      if (!cut.layout().equals(layout)) {
        return false;
      }
      whole += cut.before().isEmpty() ? cut.bytes() : 0;
      changes += cut.before().isEmpty() ? 0 : cut.bytes();
    }
    return whole > changes;
  }

  /**
   * Restores slots as of {@code id}.
   *
   * @param target returns the slot to fill for each number; null for slots that are not wanted
   */
  void restore(CutId id, IntFunction<RowSlot> target) {
    claim(id);
    BitSet slots = slots(id);
    for (Cut cut : chain(id)) {
      read(cut.id(), cut.path(), cut.layout(), slot -> slots.get(slot) ? target.apply(slot) : null);
    }
  }

  /**
   * Moves the files for {@code id} into the directory of the job, since a checkpoint of the job
   * names the cut.
   */
  private void claim(CutId id) {
    for (Cut cut : chain(id)) {
      String own = path(cut.id());
      if (!cut.path().equals(own)) {
        storage.rename(cut.path(), own);
        storage.syncDirectory(directory);
        storage.syncDirectory(shared);
        cuts.put(
            cut.id(),
            new Cut(
                cut.id(),
                cut.before(),
                cut.slots(),
                cut.placement(),
                cut.bytes(),
                cut.layout(),
                own));
      }
    }
  }

  private String path(CutId id) {
    return directory + "/" + PREFIX + id;
  }

  private Cut read(CutId id, String path, RowLayout form, IntFunction<RowSlot> target) {
    try (StorageFile file = storage.openToRead(path)) {
      Checksum crc = new CRC32C();
      DataInputStream in =
          new DataInputStream(new CheckedInputStream(new StorageInput(file, 0), crc));
      in.readByte();
      in.readUTF();
      Optional<CutId> before =
          Optional.of(in.readUTF()).filter(name -> !name.isEmpty()).map(CutId::parse);
      if (before.isPresent() && before.get().compareTo(id) >= 0) {
        // Prevents an endless loop between two cuts that refer to each other.
        throw new CorruptionException(path, 0, "it depends on a later cut, " + before.get());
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
      return new Cut(id, before, slots, placement, file.size(), form, path);
    } catch (IOException | RuntimeException e) {
      throw e instanceof StorageException known ? known : damaged(path, e);
    }
  }

  /** Reads and verifies the file of {@code id} at {@code path}; may be called by another thread. */
  Cut verified(CutId id, String path) {
    return read(id, path, layoutOf(path), number -> null);
  }

  /** Makes {@code merged} the file of its cut, unless this node is writing that cut. */
  void replaceWith(Cut merged) {
    CutId id = merged.id();
    if (storage.exists(path(id) + UNFINISHED) || unusable.containsKey(id)) {
      throw new RefusedException("cut " + id + " is being written, or is unusable");
    }
    claim(id);
    storage.rename(merged.path(), path(id));
    storage.syncDirectory(directory);
    cuts.put(
        id,
        new Cut(
            id,
            Optional.empty(),
            merged.slots(),
            merged.placement(),
            merged.bytes(),
            merged.layout(),
            path(id)));
  }

  static void writeHeader(
      DataOutputStream out, RowLayout layout, Optional<CutId> before, byte[] placement)
      throws IOException {
    out.writeByte(VERSION);
    out.writeUTF(layout.toString());
    out.writeUTF(before.map(CutId::toString).orElse(""));
    out.writeInt(placement.length);
    out.write(placement);
  }

  /** Starts to write a cut that refers to {@code before}, if present. */
  Writer write(CutId id, Optional<CutId> before, byte[] placement) {
    return new Writer(id, before, placement);
  }

  /**
   * Deletes the cuts of this run that no checkpoint needs any more. Those of other runs stay.
   *
   * @param base the cut from which the run started in {@code term}
   * @param kept the cuts in checkpoints
   * @param published the newest of them; later ones are not in a checkpoint yet
   * @param term the term of the cuts that are written now
   */
  void keep(CutId base, Collection<CutId> kept, CutId published, long term) {
    run = runs.getOrDefault(base, term);
    Set<Long> terms = new TreeSet<>(Set.of(term));
    Set<CutId> needed = new TreeSet<>();
    for (CutId id : kept) {
      claim(id);
      terms.add(id.term());
      chain(id).forEach(cut -> needed.add(cut.id()));
    }
    needed.forEach(this::note);
    cuts.tailMap(published).keySet().forEach(id -> chain(id).forEach(cut -> needed.add(cut.id())));
    for (Cut cut : List.copyOf(cuts.values())) {
      boolean own =
          runs.containsKey(cut.id())
              ? runs.get(cut.id()) == run
              : terms.contains(cut.id().term()) && cut.path().equals(path(cut.id()));
      if (own && !needed.contains(cut.id())) {
        cuts.remove(cut.id());
        storage.delete(cut.path());
        if (runs.remove(cut.id()) != null) {
          storage.delete(note(run, cut.id()));
        }
      }
    }
  }

  /** Deletes the cuts in the directory of this job, the newest first, and returns their number. */
  int deleteAll() {
    List<Cut> own =
        cuts.descendingMap().values().stream()
            .filter(cut -> cut.path().equals(path(cut.id())))
            .toList();
    for (Cut cut : own) {
      cuts.remove(cut.id());
      storage.delete(cut.path());
    }
    runs.forEach((id, itsRun) -> storage.delete(note(itsRun, id)));
    runs.clear();
    storage.syncDirectory(directory);
    return own.size();
  }

  private void note(CutId id) {
    if (runs.putIfAbsent(id, run) == null) {
      try {
        storage.create(note(run, id)).close();
      } catch (StorageException e) {
        // Without the record, the cut may stay on the disk for longer.
        log.debug("run of a checkpoint cut not recorded cut={}", id, e);
      }
    }
  }

  private String note(long run, CutId id) {
    return directory + "/run-" + run + "-has-" + id;
  }

  /** A cut that is being written, slot by slot. */
  final class Writer {
    private final CutId id;
    private final Optional<CutId> before;
    private final byte[] placement;
    private final String path;
    private final StorageFile file;
    private final FileOutput output;
    private final Checksum crc = new CRC32C();
    private final DataOutputStream out;
    private final BitSet slots = new BitSet();

    private Writer(CutId id, Optional<CutId> before, byte[] placement) {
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

    CutId id() {
      return id;
    }

    /** Writes the current state of {@code slot}: its changes if they suffice, or else all rows. */
    void add(RowSlot slot) {
      boolean whole =
          before
              .filter(slot.tables[0]::isNewest)
              .filter(base -> slots(base).get(slot.number))
              .isEmpty();
      write(
          () -> {
            out.writeByte(1);
            format.write(out, slot, whole);
          });
      slots.set(slot.number);
    }

    /** Ends the file; {@link #makeDurable} comes next. */
    void end() {
      write(
          () -> {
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

    /** Adds the cut to {@link #all}, once it is durable. */
    void publish() {
      cuts.put(id, new Cut(id, before, slots, placement, output.size(), layout, path));
      note(id);
    }

    /** Discards the cut. */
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
