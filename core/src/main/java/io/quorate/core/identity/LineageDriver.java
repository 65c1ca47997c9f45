package io.quorate.core.identity;

import io.quorate.core.Clock;
import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.remote.PeerChannel;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageException;
import io.quorate.core.transport.Handler;
import java.util.List;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Advances the {@link DirectoryLineage} of a running node, and sends it to the connected members.
 * They can then recognize even a snapshot that was taken while the node ran. The messages include
 * the records of absent nodes, for members that have missed their last run. Owned by the scope.
 *
 * <pre>
 * int8 version 1 | own lineage | varint count | text absent node, lineage
 * </pre>
 *
 * <p>When an original returns, its peers disconnect a copy at another location within a third of
 * the transport's idle timeout, and refuse it from then on. The original catches up before it votes
 * again.
 *
 * <p>If an application adds its own storage to {@code Environment.real}, the peers may disconnect a
 * copy only after some seconds.
 */
public final class LineageDriver implements Handler {
  private static final Logger log = LoggerFactory.getLogger(Identity.class);
  private static final String SERVICE = "quorate.lineage";
  private static final int VERSION = 1;
  private static final long TICK_NANOS = 1_000_000_000L;
  private static final int TICKS_PER_RENEWAL = 30;
  private static final int MAX_ABSENT = 64;

  private final Identity identity;
  private final LineageRegistry lineages;
  private final Storage storage;
  private final Clock clock;
  private final long location;
  private final SortedSet<NodeId> connected = new TreeSet<>();

  /** The connected peers that may lack the present lineage. */
  private final SortedSet<NodeId> behind = new TreeSet<>();

  private Scope scope;
  private Executor blocking;
  private volatile PeerChannel channel;
  private Environment environment;
  private boolean renewsAtClose;
  private long ticks;

  /** True if a member has come or gone, whose lineage must survive a restart of this node. */
  private boolean membersChanged;

  /**
   * Records the start of a node, before its first handshake. Blocks.
   *
   * @param location differs between a directory and each copy that exists beside it
   */
  LineageDriver(Identity identity, Storage storage, Clock clock, String location) {
    this.identity = identity;
    this.lineages = identity.lineages();
    this.storage = storage;
    this.clock = clock;
    this.location = UUID.nameUUIDFromBytes(Codec.STRING.encode(location)).getMostSignificantBits();
    lineages.load(storage);
    lineages.startAt(this.location);
    try {
      renew();
    } catch (StorageException e) {
      postponed(e);
    }
  }

  /** Continues until {@code node} closes. A second call moves to the transport of its argument. */
  public void start(Environment node) {
    EventLoop loop = node.eventLoop("admin");
    if (channel == null) {
      environment = node;
      scope = new Scope(loop, clock, SERVICE);
      blocking = node.blockingExecutor("identity");
      channel = PeerChannel.open(node, SERVICE, loop, this);
      scope.execute(this::tick);
    } else {
      channel.close();
      channel = PeerChannel.open(node, SERVICE, environment.eventLoop("admin"), this);
    }
  }

  /** Sends the lineage to {@code peers}, which may have connected before {@link #start}. */
  void announceTo(Set<NodeId> peers) {
    scope.execute(() -> {
      peers.stream().filter(peer -> !peer.equals(environment.self())).forEach(behind::add);
      announce();
    });
  }

  private void renew() {
    DirectoryLineage own = lineages.own();
    lineages.store(
        storage, own.at(location, Math.max(clock.wallMillis(), own.millisAt(location) + 1)));
  }

  /** A node with a full disk must still start. */
  private static void postponed(Throwable failure) {
    log.debug("lineage not stored, the next renewal repeats it", failure);
  }

  private void tick() {
    announce();
    boolean due = ++ticks % TICKS_PER_RENEWAL == 0 || membersChanged;
    if (due && identity.id().isPresent()) {
      scope.then(renewAndAnnounce(), (done, closed) -> scope.later(TICK_NANOS, this::tick));
    } else {
      scope.later(TICK_NANOS, this::tick);
    }
  }

  private void announce() {
    if (behind.isEmpty() || identity.id().isEmpty()) {
      return;
    }
    List<NodeId> absent = lineages.absent(connected, MAX_ABSENT);
    ByteWriter out = lineages.own().writeTo(new ByteWriter().int8(VERSION)).varint(absent.size());
    absent.forEach(node -> lineages.of(node).writeTo(out.text(node.value())));
    byte[] message = out.toByteArray();
    behind.removeIf(peer -> channel.send(peer, message));
  }

  private CompletableFuture<Void> renewAndAnnounce() {
    // A node without peers may be the base of a user's environment, whose driver owns the file.
    boolean hasPeers = membersChanged || !connected.isEmpty();
    membersChanged = false;
    CompletableFuture<Void> announced = new CompletableFuture<>();
    scope.then(
        scope.blocking(blocking, () -> renewWhileRunning(hasPeers)),
        (done, failure) -> {
          if (failure != null) {
            postponed(failure);
          }
          connected.stream().filter(lineages::knows).forEach(behind::add);
          announce();
          announced.complete(null);
        });
    return announced;
  }

  /** Outdates all snapshots that were taken during this run. A stalled disk delays it one tick. */
  private CompletableFuture<Void> renewAtClose() {
    CompletableFuture<Void> announced = renewAndAnnounce();
    scope.later(TICK_NANOS, () -> announced.complete(null));
    return announced;
  }

  private void noteChange(NodeId peer) {
    membersChanged |= lineages.knows(peer);
    if (membersChanged && !renewsAtClose) {
      renewsAtClose = true;
      environment.onClose(() -> scope.call(this::renewAtClose));
    }
  }

  private Void renewWhileRunning(boolean hasPeers) {
    if (hasPeers) {
      renew();
    }
    // Without a Cluster, no other step makes a running fork the origin of its own copies.
    if (ticks >= TICKS_PER_RENEWAL
        && identity.isNewFork()
        && identity.id().filter(ClusterId::isAgreed).isEmpty()) {
      identity.finishFork();
    }
    return null;
  }

  @Override
  public void onMessage(NodeId from, byte[] payload) {
    ByteReader in = new ByteReader(payload);
    in.expectVersion(VERSION, "lineage");
    boolean isNew = !lineages.knows(from);
    if (!lineages.confirm(from, DirectoryLineage.read(in))) {
      log.warn("connected peer runs on a copy of its directory peer={}", from);
      lineages.expose(from);
      return;
    }
    for (int left = in.varint(MAX_ABSENT, "absent nodes"); left > 0; left--) {
      lineages.learn(NodeId.of(in.text()), DirectoryLineage.read(in));
    }
    if (isNew && lineages.knows(from) || !connected.contains(from)) {
      onConnected(from);
    }
  }

  @Override
  public void onConnected(NodeId peer) {
    connected.add(peer);
    behind.add(peer);
    noteChange(peer);
  }

  @Override
  public void onDisconnected(NodeId peer) {
    connected.remove(peer);
    lineages.disconnected(peer);
    behind.remove(peer);
    noteChange(peer);
  }
}
