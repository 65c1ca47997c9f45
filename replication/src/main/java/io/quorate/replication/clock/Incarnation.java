package io.quorate.replication.clock;

import io.quorate.core.Clock;
import io.quorate.core.NodeId;
import io.quorate.core.checksum.ChecksummedFile;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.storage.CorruptionException;
import io.quorate.core.storage.NoSpaceException;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageException;
import io.quorate.replication.Tag;
import java.util.OptionalLong;
import java.util.random.RandomGenerator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Which start of this node this is, kept in one small file of the store's directory.
 *
 * <p>Each start has a number that no other start of the node has had, so that tags are not given
 * twice. The next start counts on from the file. Without a file the disk is new or was wiped, and if a
 * {@link RestoredDirectoryDetector} sees that it was copied it may be old: what was given before is not known then. The
 * number begins at the wall time in milliseconds with 15 random bits behind it, which neither a
 * counter nor an earlier wipe has reached.
 *
 * <pre>
 * 1 byte    version, 1
 * text      node
 * 8 bytes   epoch
 * 8 bytes   ceiling: the bound for the clock readings of acknowledged writes
 * 1 byte    whether the replica has caught up with its peers since the disk was new
 * 4 bytes   CRC32C of all before
 * </pre>
 *
 * <p>Beside it, the file {@code actor} names the start since which the disk holds all changes that this
 * node has made:
 *
 * <pre>
 * 1 byte    version, 1
 * 8 bytes   epoch
 * 4 bytes   CRC32C of all before
 * </pre>
 *
 * <p>The empty file {@code caught-up} sets the last field of an identity that a full disk could not
 * replace. The empty file {@code loss-accepted} exists from an accepted loss until the replica has
 * the keys of the surviving replicas.
 *
 * <p>Replaced whole: written beside, forced, renamed. All methods block. Belongs to one thread.
 */
public final class Incarnation {
  private static final Logger log = LoggerFactory.getLogger(Incarnation.class);
  private static final int VERSION = 1;
  private static final int RANDOM_BITS = 15;
  private static final int MAX_BYTES = 256;
  private static final String FILE = "identity";
  private static final String ACTOR = "actor";
  private static final String CAUGHT_UP = "caught-up";
  private static final String LOSS_ACCEPTED = "loss-accepted";

  private final Storage storage;
  private final String directory;
  private final NodeId self;
  private final long epoch;
  private final long floor;
  private final RestoredDirectoryDetector witness;
  private final RandomGenerator random;
  private final boolean withheldFloor;
  private long ceiling;
  private boolean caughtUp;
  private boolean oldCopy;

  private Incarnation(
      Storage storage,
      String directory,
      NodeId self,
      RandomGenerator random,
      long epoch,
      long floor,
      boolean caughtUp) {
    this.storage = storage;
    this.directory = directory;
    this.self = self;
    this.random = random;
    this.witness = new RestoredDirectoryDetector(storage, directory);
    this.epoch = epoch;
    this.floor = floor;
    this.withheldFloor = storage.exists(directory + "/" + LOSS_ACCEPTED);
    this.ceiling = floor;
    this.caughtUp = caughtUp;
  }

  /**
   * Begins a new incarnation in {@code directory} and makes it durable.
   *
   * @param ceiling the bound for the readings of acknowledged writes until {@link #raise}
   * @param latestMillis a reading on disk of a later time comes from a clock that has been set back, and
   *     is ignored
   * @throws StorageException if the directory is another node's
   * @throws CorruptionException if the file is damaged
   */
  public static Incarnation begin(
      Storage storage,
      String directory,
      NodeId self,
      Clock clock,
      RandomGenerator random,
      long ceiling,
      long latestMillis) {
    storage.createDirectories(directory);
    String path = directory + "/" + FILE;
    long anew = newNumber(clock, random);
    Incarnation next = new Incarnation(storage, directory, self, random, anew, 0, false);
    if (storage.exists(path)) {
      Incarnation counted = read(storage, directory, self, random, path);
      boolean oldCopy = next.witness.seesCopy();
      // Starts since the copy was made have counted on: this one must not repeat their numbers.
      next =
          oldCopy
              ? new Incarnation(storage, directory, self, random, anew, counted.floor, false)
              : counted;
      next.oldCopy = oldCopy;
    }
    next.readMark(storage.exists(path) && !next.oldCopy);
    boolean wasSetBack = Tag.millisOf(next.floor) > latestMillis;
    next.ceiling = wasSetBack ? ceiling : Math.max(next.floor, ceiling);
    next.write();
    if (!next.oldCopy) {
      next.renewWitness();
    }
    return next;
  }

  private void readMark(boolean isValid) {
    String mark = directory + "/" + CAUGHT_UP;
    if (isValid) {
      caughtUp |= storage.exists(mark);
    } else if (storage.exists(mark)) {
      storage.delete(mark);
      storage.syncDirectory(directory);
    }
  }

  /** A number that no start of a node has had. */
  public static long newNumber(Clock clock, RandomGenerator random) {
    return Math.max(0, clock.wallMillis()) << RANDOM_BITS | random.nextInt(1 << RANDOM_BITS);
  }

  /**
   * Returns whether the directory is a copy that may be old: then what was acknowledged since is
   * missing, and what was deleted since is there. So until {@link #markCaughtUp}.
   */
  public boolean isOldCopy() {
    return oldCopy;
  }

  /**
   * Makes durable that the disk is to be treated as an old copy: keys have moved while the node was
   * away.
   */
  public void becomeOldCopy() {
    caughtUp = false;
    oldCopy = true;
    witness.invalidate();
    write();
  }

  /** The number of this start. */
  public long epoch() {
    return epoch;
  }

  /**
   * The start since which this disk holds all changes that the node has made: this one, unless the disk
   * was forced before each change was told to others.
   *
   * @param isForced whether it is from now on
   */
  public long actor(boolean isForced) {
    String path = directory + "/" + ACTOR;
    if (isForced && !oldCopy && storage.exists(path)) {
      OptionalLong kept = readActor(path);
      if (kept.isPresent()) {
        return kept.getAsLong();
      }
    }
    if (isForced) {
      ChecksummedFile.write(storage, path, new ByteWriter().int8(VERSION).int64(epoch));
    } else {
      forgetActor();
    }
    return epoch;
  }

  private OptionalLong readActor(String path) {
    try {
      ByteReader in = ChecksummedFile.read(storage, path, MAX_BYTES);
      in.expectVersion(VERSION, "actor");
      return OptionalLong.of(in.int64());
    } catch (CorruptionException | MalformedException e) {
      log.warn("actor file damaged, this node takes a new actor id path={}", path, e);
      return OptionalLong.empty();
    }
  }

  /** Changes of this node may be missing on the disk: the next start is another actor. */
  public void forgetActor() {
    storage.delete(directory + "/" + ACTOR);
    storage.syncDirectory(directory);
  }

  /** The last ceiling that an earlier start has stored. */
  public long floor() {
    return floor;
  }

  /** The ceiling that {@link #raise} last made durable. */
  public long ceiling() {
    return ceiling;
  }

  /** Returns whether this replica has caught up with its peers since its disk was new. */
  public boolean caughtUp() {
    return caughtUp;
  }

  /** Makes durable that readings up to {@code ceiling} may be given. */
  public void raise(long ceiling) {
    this.ceiling = Math.max(this.ceiling, ceiling);
    write();
  }

  /** Makes durable that this replica has caught up. */
  public void markCaughtUp() {
    caughtUp = true;
    try {
      write();
    } catch (NoSpaceException e) {
      // Without the mark, a restart would count as the loss of this disk.
      String mark = directory + "/" + CAUGHT_UP;
      if (!storage.exists(mark)) {
        storage.create(mark).close();
      }
      storage.syncDirectory(directory);
    }
    if (oldCopy) {
      renewWitness();
      oldCopy = false;
    }
  }

  /** Returns whether the floor was withheld when this start began. Any thread. */
  public boolean withheldFloor() {
    return withheldFloor;
  }

  /** Makes durable whether the replica hides the floor of its purged keys. Needs no room. */
  public void withholdFloor(boolean withholds) {
    String mark = directory + "/" + LOSS_ACCEPTED;
    if (withholds && !storage.exists(mark)) {
      storage.create(mark).close();
    } else if (!withholds && storage.exists(mark)) {
      storage.delete(mark);
    }
    storage.syncDirectory(directory);
  }

  private void renewWitness() {
    try {
      witness.renew(epoch, random);
    } catch (NoSpaceException e) {
      // The marks of the last start are still there, and serve until there is room.
      log.info("disk full, marks not written directory={}", directory);
    }
  }

  private void write() {
    ByteWriter out = new ByteWriter();
    out.int8(VERSION).text(self.value()).int64(epoch).int64(ceiling).bool(caughtUp);
    ChecksummedFile.write(storage, directory + "/" + FILE, out);
  }

  private static Incarnation read(
      Storage storage, String directory, NodeId self, RandomGenerator random, String path) {
    try {
      ByteReader in = ChecksummedFile.read(storage, path, MAX_BYTES);
      int version = in.uint8();
      if (version != VERSION) {
        throw new StorageException(
            path + " was written by a newer release, in form " + version + "; the file was not"
                + " changed");
      }
      String node = in.text(64, "node");
      long epoch = in.int64();
      long ceiling = in.int64();
      boolean caughtUp = in.bool();
      if (!node.equals(self.value())) {
        throw new StorageException(
            path
                + " belongs to node "
                + node
                + ", this is node "
                + self
                + ": start it under its former name, or give it a directory of its own");
      }
      return new Incarnation(storage, directory, self, random, epoch + 1, ceiling, caughtUp);
    } catch (MalformedException e) {
      throw new CorruptionException(path, 0, e.getMessage());
    }
  }
}
