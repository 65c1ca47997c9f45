package io.quorate.replication.eventual;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.callback.Failures;
import io.quorate.core.callback.Futures;
import io.quorate.core.callback.NoServiceException;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.transport.Endpoint;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Request;
import io.quorate.replication.Tag;
import io.quorate.replication.calls.Requests;
import io.quorate.replication.calls.StoreName;
import io.quorate.replication.clock.TagClock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongConsumer;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Distributes the list of members to every node of a store: the list with the larger version wins.
 * Each node sends its list to all nodes that it knows, including former members, until each has
 * answered once. After that, no messages are sent until a node starts or the list changes. Owned by
 * the event loop.
 *
 * <p>Question and answer both contain the sender's list:
 *
 * <pre>
 * 1 byte    version, 1
 * tag       of the list; NONE for that with which the store was opened
 * varint    count, then the members (texts)
 * varint    what the sender can do: 1, deletions of mergeable values; missing from release 0.2
 * varint    wall time of the sender, in milliseconds since 1970; likewise
 * </pre>
 */
final class AgreedMembers implements Handler, AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(AgreedMembers.class);
  private static final int VERSION = 1;
  private static final int DELETIONS = 1;
  private static final Duration MIN_TIMEOUT = Duration.ofSeconds(2);
  private static final long ROUND_NANOS = 5_000_000_000L;

  private final EventLoop loop;
  private final NodeId self;
  private final TagClock clock;
  private final Endpoint endpoint;
  private final Requests requests;
  private final Steps steps;

  private Listing newest;

  /** Former members that may not know {@link #newest}. */
  private final TreeSet<NodeId> departed = new TreeSet<>();

  /** Members that support deletions of mergeable values. */
  private final TreeSet<NodeId> reading = new TreeSet<>();

  /** Peers that were asked for their time since the last round, in reply to their own request. */
  private final TreeSet<NodeId> askedBack = new TreeSet<>();

  private boolean closed;

  /** The changes of this node's callers, which take effect in the order of the calls. */
  private CompletableFuture<?> lastChange = CompletableFuture.completedFuture(null);

  /** The effects of a list on this node. */
  interface Steps {
    /** Exchanges all writes with {@code member}, while both still have the same members. */
    CompletableFuture<?> sync(NodeId member);

    /** Makes this node use the members, or leave if it is not among them. */
    CompletableFuture<Void> use(Listing listing);
  }

  /** Starts with {@code first}. */
  AgreedMembers(
      Environment environment,
      EventLoop loop,
      TagClock clock,
      StoreName name,
      String kind,
      Listing first,
      Steps steps) {
    this.loop = loop;
    this.self = environment.self();
    this.clock = clock;
    this.steps = steps;
    this.newest = first;
    this.endpoint = name.open(environment.transport(), kind + "-members", loop, this);
    this.requests = new Requests(endpoint, clock, MIN_TIMEOUT);
    round();
  }

  /** The newest list that this node knows. */
  Listing newest() {
    return newest;
  }

  private byte[] encode(Listing listing) {
    return listing
        .write(new ByteWriter().int8(VERSION))
        .varint(DELETIONS)
        .varint(Math.max(0, clock.ownWallMillis()))
        .toByteArray();
  }

  /**
   * Exchanges lists with all members every few seconds, and with former members until they know the
   * newest one. The answers contain the time of their clocks.
   */
  private void round() {
    if (closed) {
      return;
    }
    TreeSet<NodeId> audience = new TreeSet<>(newest.members());
    audience.addAll(departed);
    audience.remove(self);
    askedBack.clear();
    audience.forEach(this::exchangeWith);
    loop.schedule(ROUND_NANOS, this::round);
  }

  private void exchangeWith(NodeId peer) {
    ask(peer).whenCompleteAsync((answered, failure) -> heard(peer, failure), loop);
  }

  private void heard(NodeId peer, Throwable failure) {
    if (failure != null) {
      clock.notHeard(peer);
      if (isUnknownService(failure)) {
        // The peer asks by itself once its store is open; release 0.1 only uses the members set by
        // users.
        departed.remove(peer);
      }
    }
  }

  /**
   * Makes all nodes, former members and {@code members}, use {@code members}.
   *
   * @param needed the nodes that must have opened the store if they answer
   * @param begins called when the change may take effect
   * @return the list of this change
   */
  CompletableFuture<Listing> change(
      Collection<NodeId> members, Collection<NodeId> needed, Runnable begins) {
    TreeSet<NodeId> audience = new TreeSet<>(newest.members());
    audience.addAll(members);
    audience.remove(self);
    // The first question changes nothing: a node that cannot understand it could not follow the
    // change.
    CompletableFuture<Void> asked = ask(audience, needed);
    CompletableFuture<Listing> told = new CompletableFuture<>();
    lastChange =
        lastChange
            .thenCompose(earlier -> asked)
            .thenCompose(known -> syncBeforeLeaving(members))
            .thenRun(
                () -> {
                  begins.run();
                  Tag tag = clock.above(newest.tag().time(), clock.wallMillis());
                  Listing next = new Listing(tag, List.copyOf(new TreeSet<>(members)));
                  CompletableFuture<Void> here = adopt(next);
                  Futures.pipe(
                      ask(audience, List.of()).thenCombine(here, (all, own) -> next), told);
                })
            .handle((done, failure) -> failure == null || told.completeExceptionally(failure));
    return told;
  }

  /**
   * Fetches the writes of the members that leave. Their later hand-over could lose old writes,
   * which it cannot tell from those of deleted keys. An unreachable member is left out.
   */
  private CompletableFuture<?> syncBeforeLeaving(Collection<NodeId> members) {
    boolean stays = members.contains(self);
    return Futures.all(
        newest.members().stream()
            .filter(other -> !other.equals(self) && members.contains(other) != stays)
            .map(other -> steps.sync(other).handle((done, failure) -> logUnsynced(other, failure)))
            .toList());
  }

  private static Void logUnsynced(NodeId member, Throwable failure) {
    if (failure != null) {
      log.debug("not synced before the change member={}", member, failure);
    }
    return null;
  }

  /**
   * Completes when all have answered or timed out; fails if one of {@code needed} lacks the
   * service.
   */
  private CompletableFuture<Void> ask(Collection<NodeId> audience, Collection<NodeId> needed) {
    List<CompletableFuture<Void>> answers = new ArrayList<>();
    for (NodeId peer : audience) {
      answers.add(
          ask(peer)
              .handleAsync(
                  (answer, failure) -> {
                    if (failure != null && isUnknownService(failure) && needed.contains(peer)) {
                      throw new RefusedException(
                          "node "
                              + peer
                              + " has not opened this store, or runs release 0.1: in that case,"
                              + " call changeMembers on every node");
                    }
                    return null;
                  },
                  loop));
    }
    return Futures.all(answers);
  }

  /** Sends this node's list to {@code peer}, and adopts the answer if it is newer. */
  private CompletableFuture<Void> ask(NodeId peer) {
    Listing told = newest;
    long askedNanos = clock.monotonicNanos();
    return requests
        .send(peer, encode(told))
        .thenAcceptAsync(
            answer -> {
              Listing its =
                  read(
                      peer,
                      answer,
                      millis -> clock.heard(peer, millis, clock.monotonicNanos() - askedNanos));
              if (told == newest) {
                departed.remove(peer);
              }
              take(its);
            },
            loop);
  }

  private Listing read(NodeId peer, byte[] payload, LongConsumer onWallMillis) {
    ByteReader in = new ByteReader(payload);
    in.expectVersion(VERSION, "list of members");
    Listing its = Listing.read(in);
    if (in.remaining() > 0) {
      if ((in.varint() & DELETIONS) != 0) {
        reading.add(peer);
      }
      onWallMillis.accept(in.varint());
    }
    return its;
  }

  /**
   * Fails if one of {@code others} runs a release that cannot read deletions of mergeable values.
   * Unreachable members are ignored.
   *
   * @param hasStore whether a member has opened this store, for members without this service
   */
  CompletableFuture<Void> requireDeletions(Collection<NodeId> others, Predicate<NodeId> hasStore) {
    List<CompletableFuture<Void>> answers = new ArrayList<>();
    for (NodeId peer : others) {
      if (!reading.contains(peer)) {
        answers.add(ask(peer).handleAsync((told, e) -> requireReading(peer, e, hasStore), loop));
      }
    }
    return Futures.all(answers);
  }

  private Void requireReading(NodeId peer, Throwable failure, Predicate<NodeId> hasStore) {
    boolean isOlder =
        failure == null
            ? !reading.contains(peer)
            : isUnknownService(failure) && hasStore.test(peer);
    if (isOlder) {
      throw new RefusedException(
          "node "
              + peer
              + " runs an older release, which cannot read deletions and expiries of"
              + " mergeable values: upgrade it first");
    }
    return null;
  }

  /** Returns whether the peer has not opened the store, or runs release 0.1. */
  private static boolean isUnknownService(Throwable failure) {
    return Failures.cause(failure) instanceof NoServiceException;
  }

  private void take(Listing its) {
    if (its.tag().compareTo(newest.tag()) > 0 && !closed) {
      adopt(its);
    }
  }

  private CompletableFuture<Void> adopt(Listing next) {
    departed.addAll(newest.members());
    departed.removeAll(next.members());
    departed.remove(self);
    if (!next.members().equals(newest.members())) {
      log.info("members changed self={} members={}", self, next.members());
    }
    newest = next;
    return steps.use(next);
  }

  @Override
  public void onRequest(Request request) {
    Listing its;
    try {
      its = read(request.from(), request.payload(), millis -> checkTime(request.from(), millis));
    } catch (MalformedException | IllegalArgumentException e) {
      request.refuse(String.valueOf(e.getMessage()));
      return;
    }
    take(its);
    request.respond(encode(newest));
  }

  /** The age of a request is unknown, so its time can only prompt a measurement. */
  private void checkTime(NodeId peer, long itsWallMillis) {
    if (!clock.isExpected(peer, itsWallMillis) && askedBack.add(peer)) {
      exchangeWith(peer);
    }
  }

  @Override
  public void close() {
    closed = true;
    endpoint.close();
  }
}
