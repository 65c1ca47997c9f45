package io.quorate.core.identity;

import io.quorate.core.Clock;
import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.callback.Scope;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageException;
import io.quorate.core.transport.Endpoint;
import io.quorate.core.transport.Handler;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.UUID;
import java.util.concurrent.Executor;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Advances the {@link Lineage} of a running node, and sends it to the connected members. They can
 * then recognize even a snapshot that was taken while the node ran. A message is the version 1 in
 * one byte, and the lineage. Owned by the scope.
 */
public final class LineageDriver implements Handler {
  private static final Logger log = LoggerFactory.getLogger(Identity.class);
  private static final String SERVICE = "quorate.lineage";
  private static final int VERSION = 1;
  private static final long TICK_NANOS = 1_000_000_000L;
  private static final int TICKS_PER_RENEWAL = 30;

  private final Identity identity;
  private final Lineages lineages;
  private final Storage storage;
  private final Clock clock;
  private final long location;
  private final SortedSet<NodeId> connected = new TreeSet<>();

  /** The connected peers that may lack the present lineage. */
  private final SortedSet<NodeId> behind = new TreeSet<>();

  private Scope scope;
  private Executor blocking;
  private Endpoint endpoint;
  private long ticks;

  /** True if a member has come or gone, whose lineage must survive a restart of this node. */
  private boolean membersChanged;

  /**
   * Records the start of a node, before its first handshake. Blocks.
   *
   * @param location differs between a directory and each copy that exists beside it
   */
  public LineageDriver(Identity identity, Storage storage, Clock clock, String location) {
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

  /** Continues until {@code environment} closes. Call this once. */
  public void start(Environment environment) {
    EventLoop loop = environment.eventLoop("admin");
    scope = new Scope(loop, clock, SERVICE);
    blocking = environment.blockingExecutor("identity");
    endpoint = environment.transport().open(SERVICE, loop, this);
    scope.execute(this::tick);
  }

  private void renew() {
    Lineage own = lineages.own();
    lineages.store(
        storage, own.at(location, Math.max(clock.wallMillis(), own.millisAt(location) + 1)));
  }

  /** A node with a full disk must still start. */
  private static void postponed(Throwable failure) {
    log.debug("lineage not stored, the next renewal repeats it", failure);
  }

  private void tick() {
    if (!behind.isEmpty() && identity.id().isPresent()) {
      byte[] message = lineages.own().writeTo(new ByteWriter().int8(VERSION)).toByteArray();
      behind.removeIf(peer -> endpoint.send(peer, message));
    }
    boolean due = ++ticks % TICKS_PER_RENEWAL == 0 || membersChanged;
    if (!due || identity.id().isEmpty()) {
      scope.later(TICK_NANOS, this::tick);
      return;
    }
    membersChanged = false;
    scope.then(
        scope.blocking(blocking, this::renewWhileRunning),
        (done, failure) -> {
          if (failure != null) {
            postponed(failure);
          }
          connected.stream().filter(lineages::knows).forEach(behind::add);
          scope.later(TICK_NANOS, this::tick);
        });
  }

  private Void renewWhileRunning() {
    renew();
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
    if (!lineages.admit(from, Lineage.read(in))) {
      log.warn("connected peer runs on a copy of its directory peer={}", from);
    }
  }

  @Override
  public void onConnected(NodeId peer) {
    connected.add(peer);
    behind.add(peer);
    membersChanged |= lineages.knows(peer);
  }

  @Override
  public void onDisconnected(NodeId peer) {
    connected.remove(peer);
    behind.remove(peer);
    membersChanged |= lineages.knows(peer);
  }
}
