package io.quorate.replication.replica;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.Metrics;
import io.quorate.core.NodeId;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.remote.PeerChannel;
import io.quorate.core.rights.PeerAuthorizer;
import io.quorate.replication.cluster.DecommissionProtocol;
import io.quorate.replication.local.store.Cell;
import io.quorate.replication.local.store.Key;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Anti-entropy: compares this replica with its peers, one after the other, for ever.
 *
 * <p>A replica whose disk is new, or to which keys move, must sync with enough peers before others
 * may rely on it: see {@link CatchUp}. Completed comparisons also let {@link TombstonePurge} drop
 * tombstones.
 *
 * <p>Runs on the table's event loop.
 */
public final class Repair implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(Repair.class);

  /** Between two steps of catching up, at most. */
  private static final long CATCH_UP_NANOS = 100_000_000;

  private static final int CATCH_UP_SPEED = 10;

  private final CellTable table;
  private final Options options;
  private final EventLoop loop;
  private final NodeId self;
  private final PeerChannel channel;
  private final Optional<MerkleRootExchange> roots;
  private final DiskRecord disk;
  private final PeerAuthorizer rights;
  private final TombstonePurge purge;
  private final FloorWithholder floor;
  private final Arrival arrival;
  private final Metrics.Counter repaired;
  private final AntiEntropyRunner comparisons;
  private final CatchUp catchUp;
  private final Transfer transfer;
  private final StaleDiskDetector firstContact;
  private final GenerationExchange generations;
  private final RepairExchangeGroup.Tools tools;
  private final OrphanedKeyHandoff strays;
  private final boolean hadData;
  private Consumer<NodeId> onNewerTopology = peer -> {};
  /** True if it is kept that this replica has caught up. */
  private boolean wasCaughtUp;
  private EventLoop.Timer timer;
  private boolean running;
  private boolean closed;
  private int turn;

  /**
   * Options of repair.
   *
   * @param service the endpoint's name
   * @param rootsService the name of the endpoint that compares several sets at once; empty if there
   *     is one set only
   * @param intervalNanos between two comparisons
   * @param minDeadMillis how old a tombstone must be at least; covers the drift of clocks
   * @param bytesPerSecond how fast keys are brought to a replica that lacks them
   * @param quorums with how many to compare before others may rely on this replica
   */
  public record Options(
      String service,
      Optional<String> rootsService,
      long intervalNanos,
      long minDeadMillis,
      long bytesPerSecond,
      SyncQuorumRule quorums) {}

  /** The state of a replica's disk when the replica starts. */
  public enum DiskState {
    /** It holds all that it has ever acknowledged. */
    CAUGHT_UP,
    /** It was new not long ago, and has not caught up. */
    NEW,
    /** The data was restored from a copy, which may be old. */
    OLD_COPY
  }

  /** The record that a replica's disk keeps of its own state, for later starts. */
  public interface DiskRecord {
    /** The state when this start began. */
    DiskState diskState();

    /** The generations of this directory and of the peers' directories. */
    DirectoryGenerationFile generations();

    /** Records that the replica has caught up. */
    void markCaughtUp();

    /** Returns whether the replica withheld its floor when this start began. */
    boolean withholdsFloor();

    /** Records whether the replica withholds its floor. Is durable before any later record. */
    void withholdFloor(boolean withholds);

    /** Records that the data is to be treated as an old copy until the replica has caught up. */
    CompletableFuture<Void> becomeOldCopy();

    /** Records that changes which this node has made may be missing. */
    void forgetActor();

    /** Completes once no later start can use the present actor. Needs no room on the disk. */
    CompletableFuture<Void> retireActor();
  }

  /**
   * Begins to repair.
   *
   * @param arrival what is done with what peers hold
   */
  public Repair(
      Environment environment,
      EventLoop loop,
      CellTable table,
      Arrival arrival,
      Options options,
      DiskRecord disk) {
    this.loop = loop;
    this.table = table;
    this.arrival = arrival;
    this.options = options;
    this.self = environment.self();
    this.disk = disk;
    this.rights = PeerAuthorizer.of(environment);
    rights.admit(table.topology().nodes());
    this.purge = new TombstonePurge(table, loop, environment, options, this::outdateCopiesOf);
    this.floor = new FloorWithholder(self, table, disk);
    boolean isOldCopy = disk.diskState() == DiskState.OLD_COPY;
    this.wasCaughtUp = disk.diskState() == DiskState.CAUGHT_UP;
    this.hadData = table.isUsed();
    this.catchUp =
        new CatchUp(
            self,
            options.quorums(),
            table.topology(),
            wasCaughtUp,
            table.isUsed(),
            isOldCopy);
    table.caughtUpWhile(catchUp::hasCaughtUp);
    if (isOldCopy && table.isUsed()) {
      tellOfOldCopy();
    }
    Metrics metrics = environment.metrics();
    metrics.describe("repair_cells_total", "Values sent or received by anti-entropy.");
    this.repaired = metrics.counter("repair_cells_total", "service", options.service());
    SkippedValueReporter leftOut = new SkippedValueReporter(metrics, options.service());
    RepairSourceArbiter intake = new RepairSourceArbiter(loop, environment.clock());
    PendingWriteGuard pending = new PendingWriteGuard(table, loop, disk);
    this.channel =
        PeerChannel.open(
            environment,
            options.service(),
            loop,
            new RepairServer(
                pending,
                this::take,
                sender -> sender,
                this::standing,
                this::firstContactWith,
                catchUp::mayGiveTo,
                peer -> onNewerTopology.accept(peer),
                loop,
                leftOut,
                intake,
                this::maxPayloadBytes));
    this.roots =
        options
            .rootsService()
            .map(
                its ->
                    new MerkleRootExchange(
                        environment,
                        its,
                        table,
                        this::standing,
                        this::firstContactWith,
                        peer -> onNewerTopology.accept(peer),
                        loop));
    Pace pace = new Pace(loop, environment.clock(), options.bytesPerSecond());
    this.tools =
        new RepairExchangeGroup.Tools(environment, loop, pending, this::take, channel, leftOut, intake);
    this.strays = new OrphanedKeyHandoff(tools, options.service() + "-strays", pace, this::standing);
    this.comparisons =
        new AntiEntropyRunner(
            tools,
            options.service(),
            roots,
            pace,
            catchUp,
            purge,
            this::firstContactWith,
            this::compared);
    this.transfer = new Transfer(tools, catchUp, pace, comparisons::countBytes, this::received);
    this.generations =
        new GenerationExchange(
            environment,
            options.service(),
            loop,
            disk.generations(),
            hadData,
            transfer::standing,
            table.store()::durableSequence);
    this.firstContact =
        new StaleDiskDetector(
            wasCaughtUp && hadData && sharesAllKeys() ? others() : List.of(),
            table.newestTimeAtStart(),
            transfer::standing,
            generations::knowsLaterDirectory,
            this::foundOldCopy);
    consider();
    plan();
    loop.execute(this::contactPeers);
  }

  /** Makes the first contact with the replicas that share keys with this one. */
  private void contactPeers() {
    if (!closed) {
      Set<NodeId> peers = new TreeSet<>();
      table.topology().sourcesWith(self).forEach(peers::addAll);
      peers.remove(self);
      firstContact.ask(peers);
    }
  }

  /** Returns whether every replica holds every key. */
  private boolean sharesAllKeys() {
    Topology topology = table.topology();
    return !topology.isMoving() && topology.sourcesWith(self).equals(List.of(topology.nodes()));
  }

  private CompletableFuture<Void> firstContactWith(NodeId peer) {
    return firstContact.with(peer);
  }

  private CompletableFuture<Void> outdateCopiesOf(NodeId peer) {
    return generations.outdateCopiesOf(peer);
  }

  private void tellOfOldCopy() {
    log.warn(
        "disk may be an old copy, it counts only after a sync with the peers node={} service={}",
        self,
        options.service());
  }

  /** This disk was not in use for some time: it lacks deletions that the peers have forgotten. */
  private void foundOldCopy() {
    tellOfOldCopy();
    disk.forgetActor();
    disk.becomeOldCopy()
        .exceptionally(
            failure -> {
              log.warn("state of the disk not recorded node={}", self, failure);
              return null;
            })
        .thenCompose(recorded -> generations.renew())
        .whenComplete(
            (renewed, failure) -> {
              if (!closed) {
                firstContact.end();
                becomeOldCopy();
                topologyChanged();
                loop.execute(this::contactPeers);
              }
            });
  }

  private int maxPayloadBytes() {
    return channel.maxPayloadBytes();
  }

  /** Passes peers with a topology of a later epoch to {@code listener}, on the loop. */
  public void onNewerTopology(Consumer<NodeId> listener) {
    onNewerTopology = listener;
  }

  /**
   * Names the peers in this node's zone, whose writes a move must bring even after a short outage.
   */
  public void neighbours(Predicate<NodeId> isNeighbour) {
    transfer.isNeighbour = isNeighbour;
  }

  /** Records an accepted hint. Comparisons yield while many hints arrive. */
  public void hintArrived(int bytes) {
    tools.arbiter.hintArrived(bytes);
  }

  /** Returns whether this replica may answer for what it holds. */
  public boolean isCaughtUp() {
    return catchUp.hasCaughtUp();
  }

  /** Returns whether it answers for what it holds, and takes writes. */
  public boolean isServing() {
    return catchUp.hasCaughtUp() && catchUp.isFormed();
  }

  /**
   * Returns whether it holds all moving keys that it will hold under the topology of the table. The
   * first question begins the comparison for those that it had before.
   */
  public boolean hasReceived() {
    boolean wasDone = catchUp.isDone();
    catchUp.include();
    if (wasDone && !catchUp.isDone()) {
      hurry();
    }
    return catchUp.isComplete();
  }

  /** Takes the next step now: it must not wait for as long as there was nothing to do. */
  private void hurry() {
    transfer.next();
    timer.cancel();
    plan();
  }

  /**
   * Returns whether its answer may be part of a quorum. Of a key that moves to this node it may
   * also before the key has come: such an answer says that no quorum of an earlier epoch can be had
   * here any more, and what was acknowledged is the sources' part.
   */
  public boolean answersFor(Key key) {
    return catchUp.hasCaughtUp()
        || table.topology().isMoving()
            && !catchUp.isOldCopy()
            && !isSource(key)
            && table.shares(key);
  }

  /**
   * Returns whether its answer about all keys may be part of a quorum: a node that was no replica
   * before the change in progress answers for the new replicas alone.
   */
  public boolean answersForAll() {
    return catchUp.hasCaughtUp()
        || table.topology().isMoving() && !catchUp.isOldCopy() && !catchUp.isSource(self);
  }

  /**
   * Returns whether it takes a write.
   *
   * @param hint whether it is one of an earlier time, which must not come before what was forgotten
   *     since
   */
  public boolean takes(Key key, boolean hint) {
    if (!table.topology().isMoving() || isSource(key)) {
      return catchUp.hasCaughtUp() && catchUp.isFormed();
    }
    return table.shares(key) && !catchUp.isOldCopy() && (hint ? catchUp.hasReceived() : catchUp.isPrepared());
  }

  private boolean isSource(Key key) {
    return table.topology().isSource(self, key.bytes());
  }

  /** The progress of the keys that this replica is to receive. */
  public List<Progress> progress() {
    return transfer.progress();
  }

  /**
   * Returns whether so many disks were lost that the replicas wait for each other, see {@link
   * #acceptLoss}.
   */
  public boolean isStuck() {
    return catchUp.isStuck();
  }

  /** Returns whether the store is new, and waits for a node that runs and has not opened it. */
  public boolean awaitsOpening() {
    return !table.isUsed() && !catchUp.knowsUsedDisk() && transfer.awaitsOpening();
  }

  /** Returns whether a peer has said that its disk was used. */
  public boolean knowsUsedDisk() {
    return catchUp.knowsUsedDisk();
  }

  /** Returns whether the change in progress still waits for this replica. */
  public boolean isReceiving() {
    return table.topology().isReceiver(self) && !catchUp.hasReceived();
  }

  /**
   * Completes once the keys that belong to other replicas are on one of them; see {@link OrphanedKeyHandoff}.
   */
  public CompletableFuture<Void> giveStrays() {
    return strays.give();
  }

  /** As {@link #giveStrays}, for a node that leaves: fails if any key remains here alone. */
  public CompletableFuture<Void> handOff() {
    return strays
        .tryToGive()
        .thenAccept(
            reason -> {
              if (reason.isPresent()) {
                throw new DecommissionProtocol.Impossible(reason.get());
              }
            });
  }

  /** As {@link #handOff}, for a node that stays: gives its own keys too, and keeps them. */
  public CompletableFuture<Void> share() {
    return table.isUsed() ? strays.share() : CompletableFuture.allOf();
  }

  /** Why it does not receive keys; empty if it does. */
  public String problem() {
    return transfer.problem();
  }

  /**
   * Has this replica count as caught up with what it has, for ever: what only lost disks held is
   * given up.
   */
  public void acceptLoss() {
    log.warn("data of lost disks abandoned node={} service={}", self, options.service());
    if (!catchUp.hasCaughtUp() || isReceiving()) {
      floor.withhold();
    }
    catchUp.acceptLoss();
    consider();
  }

  /** Returns whether this replica has not caught up with keys that it held before any move. */
  public boolean awaitsOwnKeys() {
    return !catchUp.hasCaughtUp() && catchUp.isSource(self);
  }

  /** Records that no other nodes than {@code holders} have ever opened the store. */
  public void openedOnlyBy(Collection<NodeId> holders) {
    catchUp.openedOnlyBy(holders);
    consider();
  }

  /** Lets moves go on without {@code nodes}, whose keys are given up. */
  public void abandon(Collection<NodeId> nodes) {
    catchUp.abandon(nodes);
    consider();
  }

  /** Returns whether this replica waits for nodes that are unreachable or have lost their disks. */
  public boolean lacksSources() {
    return catchUp.lacksSources();
  }

  /**
   * The table has gone over to another topology after changes that this node has missed: what it
   * holds counts once it was compared with the other replicas.
   */
  public void topologyChangedUnseen() {
    log.info("keys moved while this node was away node={} service={}", self, options.service());
    becomeOldCopy();
    topologyChanged();
  }

  /**
   * Treats the data of this replica as an old copy until it has been compared with other replicas.
   */
  public void becomeOldCopy() {
    wasCaughtUp = false;
    catchUp.becomeOldCopy();
  }

  /** The table has gone over to another topology. */
  public void topologyChanged() {
    rights.admit(table.topology().nodes());
    purge.topologyChanged();
    floor.topologyChanged();
    firstContact.retain(sharesAllKeys() ? others() : List.of());
    catchUp.begin(table.topology());
    transfer.begin();
    consider();
    if (!catchUp.isDone()) {
      hurry();
    }
  }

  private RepairMessage.Standing standing() {
    return new RepairMessage.Standing(catchUp.hasCaughtUp(), table.isUsed(), floor.floor());
  }

  private void compared(NodeId peer, RepairMessage.Standing standing) {
    floor.synced(peer, standing);
    consider();
  }

  /** A comparison has brought everything from one peer: continues with the next one. */
  private void received() {
    consider();
    loop.execute(
        () -> {
          if (!closed) {
            transfer.bringNext();
          }
        });
  }

  private void consider() {
    catchUp.consider(table.isUsed());
    if (catchUp.hasCaughtUp() && !wasCaughtUp) {
      wasCaughtUp = true;
      log.info("replica has caught up node={} service={}", self, options.service());
      disk.markCaughtUp();
      loop.execute(this::contactPeers);
    }
  }

  private CompletableFuture<Long> take(Key key, Cell cell) {
    CompletableFuture<Long> taken = new CompletableFuture<>();
    table
        .store()
        .whenFound(
            key,
            () -> {
              if (table.tagOf(key).compareTo(cell.tag()) < 0) {
                repaired.increment();
              }
              FutureCombinators.pipe(arrival.take(key, cell), taken);
            });
    return taken;
  }

  private void plan() {
    long nanos =
        catchUp.isDone()
            ? options.intervalNanos()
            : Math.min(CATCH_UP_NANOS, options.intervalNanos() / CATCH_UP_SPEED);
    timer =
        loop.schedule(
            Math.max(1, nanos),
            () -> {
              if (!closed) {
                next();
                plan();
              }
            });
  }

  /** Compares with the next peer, unless a comparison is still going on. */
  private void next() {
    if (!catchUp.isDone()) {
      transfer.next();
      consider();
      if (!catchUp.hasCaughtUp()) {
        return;
      }
    }
    firstContact.askAll();
    if (running) {
      return;
    }
    List<NodeId> peers = peers();
    if (peers.isEmpty()) {
      purge.runRound();
      return;
    }
    running = true;
    NodeId peer = peers.get(turn++ % peers.size());
    comparisons
        .compare(peer)
        .whenComplete(
            (result, failure) -> {
              running = false;
              if (failure != null && table.store().isWritable() && table.isSummarized()) {
                purge.missed(peer);
              }
              purge.runRound();
            });
  }

  /** Keeps all tombstones while {@code condition} holds. */
  public void suspendPurgeWhile(BooleanSupplier condition) {
    purge.suspendWhile(condition);
  }

  /** Any thread: the reason why deleted and expired keys stay, if an absent peer is the cause. */
  public Optional<String> purgeObstacle() {
    return purge.obstacle();
  }

  /**
   * The possible age of writes on {@code peer} that are missing here: the time since the last
   * comparison that has succeeded began; empty if there was none.
   */
  public OptionalLong staleNanos(NodeId peer) {
    return comparisons.staleNanos(peer);
  }

  /** The services of a peer for comparisons. */
  enum Contact {
    /** It cannot be reached, has not opened the store, or has missed several time-outs. */
    SILENT,
    /** It has not answered yet, but may only need more time. */
    SLOW,
    /** It has another topology. */
    ELSEWHERE,
    /** It answers under the same topology. */
    COMPARABLE
  }

  /** All other nodes that hold keys. */
  List<NodeId> others() {
    return table.topology().nodes().stream().filter(node -> !node.equals(self)).toList();
  }

  /** Returns whether this replica held data when it started. */
  boolean hadData() {
    return hadData;
  }

  /** Asks {@code peer} whether it can be compared with; completes on the loop and never fails. */
  CompletableFuture<Contact> contact(NodeId peer) {
    return transfer.contact(peer);
  }

  /**
   * Compares all that is shared with {@code peer}, once this replica may be compared.
   *
   * @return how many values did not come
   */
  public CompletableFuture<Integer> compareWith(NodeId peer) {
    return comparisons.compare(peer).thenApply(RepairExchange.Result::missing);
  }

  /** As {@link #compareWith}, but succeeds even if the peer does not store what it lacks. */
  public CompletableFuture<Integer> fetchFrom(NodeId peer) {
    return comparisons.fetch(peer).thenApply(RepairExchange.Result::missing);
  }

  /**
   * The other nodes that share keys with this one, in order. A node to which keys move fetches them
   * itself, at its own pace.
   */
  private List<NodeId> peers() {
    Set<NodeId> peers = new TreeSet<>();
    if (catchUp.isSource(self)) {
      table.sets().forEach(peers::addAll);
      peers.remove(self);
      peers.removeIf(peer -> !catchUp.isSource(peer));
    }
    return List.copyOf(peers);
  }

  /** Compares with every peer once; completes on the loop, with the cells exchanged. */
  public CompletableFuture<Integer> all() {
    CompletableFuture<Integer> done = CompletableFuture.completedFuture(0);
    for (NodeId peer : peers()) {
      done =
          done.thenCompose(
              sum -> comparisons.compare(peer).thenApply(r -> sum + r.received() + r.sent()));
    }
    return done;
  }

  @Override
  public void close() {
    closed = true;
    purge.close();
    channel.close();
    roots.ifPresent(MerkleRootExchange::close);
    generations.close();
    strays.close();
  }
}
