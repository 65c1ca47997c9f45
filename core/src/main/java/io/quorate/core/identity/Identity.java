package io.quorate.core.identity;

import io.quorate.core.Clock;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.checksum.ChecksummedFile;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.storage.CorruptionException;
import io.quorate.core.storage.Storage;
import io.quorate.core.transport.Address;
import io.quorate.core.transport.rpc.PeerGate;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.SortedMap;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Holds the identity of a node's cluster, and checks each peer against that identity. Every
 * handshake passes this gate, so a foreign node reaches no component. Nodes without an id, such as
 * clients and nodes of earlier releases, are admitted by name. Thread-safe.
 *
 * <p>The file {@code cluster-id} holds the {@link ClusterId} and its CRC32C. A handshake carries
 * the id, and then one byte: 1 if the sender's cluster has a leader. Two fields follow that
 * 0f55ed9e neither sends nor reads: a varint with the identity of the coordination's log plus 1, or
 * 0 without a leader, and the sender's {@link DirectoryLineage}.
 *
 * <p>Copied directories have the id of their original. But copies that elect a leader among
 * themselves, or are forced to, begin another log. Two logs that have leaders at the same time are
 * two <i>branches</i>, which refuse each other. {@link #fork} gives a copy its own id, and keeps
 * the former one in the file {@code cluster-origin} until the copy has joined its new cluster.
 */
public final class Identity implements PeerGate {
  /** The file with the addresses of other nodes. */
  public static final String PEERS = "peers";

  private static final Logger log = LoggerFactory.getLogger(Identity.class);
  private static final String FILE = "cluster-id";
  private static final String ORIGIN = "cluster-origin";
  private static final int MAX_FILE_BYTES = 1_024;
  private static final int MAX_FOREIGN = 16;
  private static final long FOREIGN_NANOS = 15_000_000_000L;

  /** The time for which another branch stays refused while this node has no leader. */
  private static final long BRANCH_NANOS = 60_000_000_000L;

  /** Covers the calls of simulated members, with a round trip between continents. */
  private static final long DEFAULT_LISTENING_NANOS = 1_500_000_000L;

  private final NodeId self;
  private final Clock clock;
  private final Settings settings;
  private final long startNanos;
  private final LineageRegistry lineages = new LineageRegistry();

  /** The latest refused peers, the oldest first. Guarded by this, as are all fields below. */
  private final Map<NodeId, Contact> foreign = new LinkedHashMap<>();

  private Optional<Storage> storage = Optional.empty();
  private Optional<ClusterId> own = Optional.empty();

  /** The first contact with a {@code Cluster} since this process started. */
  private Optional<Contact> heard = Optional.empty();

  private Optional<Member> member = Optional.empty();
  private Optional<LineageDriver> driver = Optional.empty();

  /** The logs of other branches, with the time at which each last had a leader beside this one. */
  private final SortedMap<Long, Long> branches = new TreeMap<>();

  /** The id from which this directory was forked, until the node has joined its new cluster. */
  private Optional<ClusterId> origin = Optional.empty();

  /**
   * The settings of a node that concern its identity.
   *
   * @param name the name of the cluster
   * @param peers the configured addresses of other nodes
   * @param listeningNanos the time within which members that call this node are heard
   */
  public record Settings(String name, List<Address> peers, long listeningNanos) {}

  /** The {@code Cluster} on this node. Its methods must not block. */
  public interface Member {
    /** Returns whether this node knows a leader. */
    boolean hasLeader();

    /** The identity of the log whose leader this node knows; empty without a leader. */
    default OptionalLong ledLog() {
      return OptionalLong.empty();
    }

    /** Returns whether this node has received entries of any cluster. */
    boolean hasLog();

    /**
     * Stops this node, since its initial members have bootstrapped a second cluster beside an older
     * one.
     */
    void stop(String reason);
  }

  private record Contact(NodeId peer, ClusterId id, long nanos) {}

  /** The content of a handshake; {@code log} is -1 if the sender has named none. */
  private record Credentials(ClusterId id, boolean hasLeader, long log, DirectoryLineage lineage) {
    static Credentials read(ByteReader in) {
      ClusterId id = ClusterId.CODEC.read(in);
      boolean hasLeader = in.uint8() == 1;
      return in.remaining() == 0
          ? new Credentials(id, hasLeader, -1, DirectoryLineage.UNKNOWN)
          : new Credentials(id, hasLeader, in.varint() - 1, DirectoryLineage.read(in));
    }
  }

  /** Creates the identity of a node that has read no id yet. */
  public Identity(NodeId self, Clock clock, Settings settings) {
    this.self = self;
    this.clock = clock;
    this.settings = settings;
    this.startNanos = clock.monotonicNanos();
  }

  /** The identity of a node. */
  public static Identity of(Environment environment) {
    return environment.shared(
        Identity.class,
        () ->
            new Identity(
                environment.self(),
                environment.clock(),
                new Settings("", List.of(), DEFAULT_LISTENING_NANOS)));
  }

  public Settings settings() {
    return settings;
  }

  /**
   * Reads the id from {@code directory}, and keeps later ids there. Blocks at the first call. The
   * members replace a damaged id.
   *
   * @throws IllegalStateException if a newer release has written the file
   */
  public synchronized void load(Storage directory) {
    if (storage.isEmpty()) {
      storage = Optional.of(directory);
      try {
        own = ChecksummedFile.find(directory, FILE, MAX_FILE_BYTES).map(Identity::read);
        origin = ChecksummedFile.find(directory, ORIGIN, MAX_FILE_BYTES).map(Identity::read);
      } catch (CorruptionException e) {
        log.warn("id of the cluster is damaged, asking the members reason={}", e.getMessage());
      }
    }
  }

  private static ClusterId read(ByteReader in) {
    byte[] bytes = in.bytes(in.remaining());
    if (bytes[0] != ClusterId.VERSION) {
      throw new IllegalStateException(
          "file " + FILE + " has version " + bytes[0] + ", and was written by a newer release");
    }
    return ClusterId.CODEC.decode(bytes);
  }

  /** Writes {@code id} to the directory, if the node has one. Blocks. */
  public void store(ClusterId id) {
    write(FILE, id);
  }

  /** The id of the cluster from which this directory comes. */
  public synchronized Optional<ClusterId> origin() {
    return origin.or(() -> own);
  }

  /**
   * Moves the directory of a stopped node to the fork {@code name} of its {@link #origin}, and
   * deletes the addresses of its former peers. May be repeated. Blocks.
   */
  public synchronized ClusterId fork(String name) {
    ClusterId former = origin().orElseThrow();
    ClusterId forked = former.fork(name);
    write(ORIGIN, former);
    storage.orElseThrow().delete(PEERS);
    storage.orElseThrow().delete(LineageRegistry.FILE);
    write(FILE, forked);
    origin = Optional.of(former);
    own = Optional.of(forked);
    return forked;
  }

  /**
   * Lets the former peers of a stopped node admit its directory only at a location where they know
   * it. A forced recovery needs this, since it overwrites the logs of the peers. Blocks.
   */
  public synchronized void pin() {
    lineages.load(storage.orElseThrow());
    lineages.store(storage.orElseThrow(), lineages.own().pinned());
  }

  /** The one writer of this node's lineage; the first call records a start at {@code location}. */
  public synchronized LineageDriver lineageDriver(Storage directory, String location) {
    driver = driver.or(() -> Optional.of(new LineageDriver(this, directory, clock, location)));
    return driver.orElseThrow();
  }

  LineageRegistry lineages() {
    return lineages;
  }

  /** Returns whether this node has not joined its cluster since {@link #fork}. */
  public synchronized boolean isNewFork() {
    return origin.isPresent();
  }

  /** Makes the present cluster the origin of later forks. Blocks. */
  public void finishFork() {
    Storage directory;
    synchronized (this) {
      origin = Optional.empty();
      directory = storage.orElseThrow();
    }
    directory.delete(ORIGIN);
    directory.syncDirectory("");
  }

  private void write(String file, ClusterId id) {
    Optional<Storage> directory;
    synchronized (this) {
      directory = storage;
    }
    ByteWriter out = new ByteWriter();
    ClusterId.CODEC.write(out, id);
    directory.ifPresent(files -> ChecksummedFile.write(files, file, out));
  }

  /** Presents {@code id} in all later handshakes. */
  public synchronized void adopt(ClusterId id) {
    own = Optional.of(id);
  }

  /** The id of this node's cluster; empty until it has one. */
  public synchronized Optional<ClusterId> id() {
    return own;
  }

  /** Returns whether {@link #load} was called. */
  public synchronized boolean hasDirectory() {
    return storage.isPresent();
  }

  /** Returns whether the stores of this node have to find an id without a {@code Cluster}. */
  public synchronized boolean isWanted() {
    return own.isEmpty() && member.isEmpty();
  }

  /**
   * Makes this node part of a {@code Cluster}. Until it has an id, it talks to one cluster only.
   */
  public synchronized void join(Member cluster) {
    member = Optional.of(cluster);
  }

  /** Returns whether members of an existing cluster may not have reached this node yet. */
  public boolean isListening() {
    return clock.monotonicNanos() - startNanos < settings.listeningNanos();
  }

  /** The id of the first {@code Cluster} that this process has met. */
  public synchronized Optional<ClusterId> heard() {
    return heard.map(Contact::id);
  }

  /** The node at which this process has {@linkplain #heard met} a {@code Cluster}. */
  public synchronized Optional<NodeId> heardFrom() {
    return heard.map(Contact::peer);
  }

  /** The evidence that this node's cluster exists already; empty if there is none. */
  public synchronized Optional<String> knownCluster() {
    return own.filter(ClusterId::isAgreed)
        .map(id -> "the directory of " + self + " belongs to cluster " + id)
        .or(() -> heard.map(first -> self + " has met " + first.peer + " of cluster " + first.id));
  }

  /** The nodes of other clusters that this node has refused in the last seconds. */
  public synchronized SortedMap<NodeId, ClusterId> foreign() {
    foreign.values().removeIf(contact -> clock.monotonicNanos() - contact.nanos > FOREIGN_NANOS);
    SortedMap<NodeId, ClusterId> recent = new TreeMap<>();
    foreign.forEach((peer, contact) -> recent.put(peer, contact.id));
    return recent;
  }

  @Override
  public synchronized byte[] credentials() {
    ByteWriter out = new ByteWriter();
    if (own.isPresent()) {
      ClusterId.CODEC.write(out, own.get());
      out.int8(member.filter(Member::hasLeader).isPresent() ? 1 : 0);
      lineages.own().writeTo(out.varint(ledLog().orElse(-1) + 1));
    }
    return out.toByteArray();
  }

  @Override
  public synchronized String refusal(NodeId peer, byte[] credentials, boolean incoming) {
    foreign.remove(peer);
    if (credentials.length == 0) {
      return "";
    }
    Credentials presented = Credentials.read(new ByteReader(credentials));
    Contact contact = new Contact(peer, presented.id, clock.monotonicNanos());
    boolean hasLeader = presented.hasLeader;
    String asCopy = own.equals(Optional.of(contact.id)) ? refusalOfCopy(contact, presented) : "";
    if (!asCopy.isEmpty()) {
      noteForeign(contact);
      return asCopy;
    }
    if (contact.id.isAgreed() && (heard.isEmpty() || hasLeader && isUnclaimed())) {
      heard = Optional.of(contact);
    }
    Optional<ClusterId> present =
        own.filter(id -> id.isAgreed() || member.isEmpty())
            .or(() -> member.flatMap(joining -> heard()));
    if (present.filter(contact.id::excludes).isEmpty()) {
      return "";
    }
    noteForeign(contact);
    String refusal =
        peer + " is of cluster " + contact.id.text() + ", " + self + " of " + present.get().text();
    if (incoming && hasLeader && own.equals(present) && repeats(own.get(), contact.id)) {
      member.ifPresent(cluster -> cluster.stop(refusal));
    }
    return refusal;
  }

  @Override
  public boolean isSuperseded(NodeId peer, byte[] credentials) {
    return lineages.isSuperseded(
        peer,
        credentials.length == 0
            ? DirectoryLineage.UNKNOWN
            : Credentials.read(new ByteReader(credentials)).lineage);
  }

  /** The reason to refuse a peer that has the id of this cluster; empty if there is none. */
  private String refusalOfCopy(Contact contact, Credentials presented) {
    if (presented.log >= 0 && isOtherBranch(presented.log)) {
      return contact.peer
          + " and "
          + self
          + " are in two copies of cluster "
          + contact.id.text()
          + " that run separately; see quorate fork";
    }
    return lineages.admit(contact.peer, presented.lineage)
        ? ""
        : contact.peer
            + " runs on a copy of its directory; see quorate fork. If the original is gone,"
            + " stop the copy and delete its file "
            + LineageRegistry.FILE;
  }

  private void noteForeign(Contact contact) {
    foreign.put(contact.peer, contact);
    if (foreign.size() > MAX_FOREIGN) {
      foreign.remove(foreign.keySet().iterator().next());
    }
  }

  private OptionalLong ledLog() {
    return member.map(Member::ledLog).orElse(OptionalLong.empty());
  }

  /**
   * A node without a leader follows a node after its forced recovery, unless that node's log is
   * known as another branch.
   */
  private boolean isOtherBranch(long peersLog) {
    long nowNanos = clock.monotonicNanos();
    branches.values().removeIf(seenNanos -> nowNanos - seenNanos > BRANCH_NANOS);
    OptionalLong ownLog = ledLog();
    if (ownLog.isEmpty()) {
      return branches.containsKey(peersLog);
    }
    // The identity of a log also grows by one with every 10,000th election.
    boolean differs = Math.abs(ownLog.getAsLong() - peersLog) > 1;
    if (differs && (branches.size() < MAX_FOREIGN || branches.containsKey(peersLog))) {
      branches.put(peersLog, nowNanos);
    }
    return differs;
  }

  /** Returns whether the cluster that this node met first has had time to enrol it, and has not. */
  private boolean isUnclaimed() {
    return own.filter(ClusterId::isAgreed).isEmpty()
        && member.filter(cluster -> !cluster.hasLog()).isPresent()
        && clock.monotonicNanos() - heard.orElseThrow().nanos > FOREIGN_NANOS;
  }

  /**
   * Returns whether the initial members of {@code older} have generated {@code id} in a second
   * bootstrap.
   */
  private static boolean repeats(ClusterId id, ClusterId older) {
    return id.isAgreed()
        && id.initialMembers() == older.initialMembers()
        && id.drawnMillis() > older.drawnMillis();
  }
}
