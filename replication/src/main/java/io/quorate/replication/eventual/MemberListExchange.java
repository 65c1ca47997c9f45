package io.quorate.replication.eventual;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.remote.PeerService;
import io.quorate.core.remote.Protocol;
import io.quorate.core.remote.Responder;
import io.quorate.core.remote.Result;
import io.quorate.core.remote.WireFormat;
import io.quorate.replication.Tag;
import io.quorate.replication.calls.StoreName;
import io.quorate.replication.clock.TagClock;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.OptionalLong;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongConsumer;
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
 * varint    the sender's features: 1, deletions of mergeable values; missing from release 0.2
 * varint    wall time of the sender, in milliseconds since 1970; likewise
 * </pre>
 */
final class MemberListExchange implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(MemberListExchange.class);
  private static final int VERSION = 1;

  /** Serves 0.4.0 alone, which misreads what follows if the features lose their place. */
  private static final int DELETIONS = 1;

  private static final WireFormat<Statement> FORMAT =
      WireFormat.versioned(
          VERSION, "list of members", (out, its) -> its.write(out), Statement::read);
  private static final Protocol<Statement, Statement> PROTOCOL =
      Protocol.control(FORMAT, FORMAT, Duration.ofSeconds(2));
  private static final long ROUND_NANOS = 5_000_000_000L;

  private final EventLoop loop;
  private final NodeId self;
  private final TagClock clock;
  private final PeerService<Statement, Statement> peers;
  private final Steps steps;

  private VersionedMemberList newest;

  /** Former members that may not know {@link #newest}. */
  private final TreeSet<NodeId> departed = new TreeSet<>();

  /** Peers that were asked for their time since the last round, in reply to their own request. */
  private final TreeSet<NodeId> askedBack = new TreeSet<>();

  private boolean closed;

  /** The changes of this node's callers, which take effect in the order of the calls. */
  private CompletableFuture<?> lastChange = CompletableFuture.completedFuture(null);

  /** A question or an answer. */
  private record Statement(VersionedMemberList listing, long abilities, OptionalLong wallMillis) {
    void write(ByteWriter out) {
      listing.write(out).varint(abilities).varint(wallMillis.orElseThrow());
    }

    static Statement read(ByteReader in) {
      VersionedMemberList listing = VersionedMemberList.read(in);
      return in.remaining() > 0
          ? new Statement(listing, in.varint(), OptionalLong.of(in.varint()))
          : new Statement(listing, 0, OptionalLong.empty());
    }
  }

  /** The effects of a list on this node. */
  interface Steps {
    /** Exchanges all writes with {@code member}, while both still have the same members. */
    CompletableFuture<?> sync(NodeId member);

    /** Makes this node use the members, or leave if it is not among them. */
    CompletableFuture<Void> use(VersionedMemberList listing);
  }

  /** Starts with {@code first}. */
  MemberListExchange(
      Environment environment,
      EventLoop loop,
      TagClock clock,
      StoreName name,
      String kind,
      VersionedMemberList first,
      Steps steps) {
    this.loop = loop;
    this.self = environment.self();
    this.clock = clock;
    this.steps = steps;
    this.newest = first;
    this.peers =
        name.open(
            environment, kind + "-members", loop, PROTOCOL, Responder.immediate(this::answer));
    round();
  }

  /** The newest list that this node knows. */
  VersionedMemberList newest() {
    return newest;
  }

  private Statement statement() {
    return new Statement(newest, DELETIONS, OptionalLong.of(Math.max(0, clock.ownWallMillis())));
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
    ask(peer).thenAccept(result -> heard(peer, result));
  }

  private void heard(NodeId peer, Result<Statement> result) {
    if (result.answer().isEmpty()) {
      clock.notHeard(peer);
      if (result instanceof Result.NotOpen) {
        // The peer asks by itself once its store is open.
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
  CompletableFuture<VersionedMemberList> change(
      Collection<NodeId> members, Collection<NodeId> needed, Runnable begins) {
    TreeSet<NodeId> audience = new TreeSet<>(newest.members());
    audience.addAll(members);
    audience.remove(self);
    // The first question changes nothing: a node that cannot understand it could not follow the
    // change.
    CompletableFuture<Void> asked = ask(audience, needed);
    CompletableFuture<VersionedMemberList> told = new CompletableFuture<>();
    lastChange =
        lastChange
            .thenCompose(earlier -> asked)
            .thenCompose(known -> syncBeforeLeaving(members))
            .thenRun(() -> {
              begins.run();
              Tag tag = clock.above(newest.tag().time(), clock.wallMillis());
              VersionedMemberList next =
                  new VersionedMemberList(tag, List.copyOf(new TreeSet<>(members)));
              CompletableFuture<Void> here = adopt(next);
              FutureCombinators.pipe(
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
    return FutureCombinators.all(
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
    return FutureCombinators.each(
        audience,
        peer ->
            ask(peer)
                .thenAccept(result -> {
                  if (result instanceof Result.NotOpen && needed.contains(peer)) {
                    throw new RefusedException("node " + peer + " has not opened this store");
                  }
                }));
  }

  /** Sends this node's list to {@code peer}, and adopts the answer if it is newer. */
  private CompletableFuture<Result<Statement>> ask(NodeId peer) {
    VersionedMemberList told = newest;
    long askedNanos = clock.monotonicNanos();
    return peers
        .ask(peer, statement())
        .thenApply(result -> {
          if (result instanceof Result.Answered<Statement> its) {
            if (told == newest) {
              departed.remove(peer);
            }
            take(
                peer,
                its.value(),
                millis -> clock.heard(peer, millis, clock.monotonicNanos() - askedNanos));
          }
          return result;
        });
  }

  private void take(NodeId peer, Statement its, LongConsumer onWallMillis) {
    its.wallMillis().ifPresent(onWallMillis);
    if (its.listing().tag().compareTo(newest.tag()) > 0 && !closed) {
      adopt(its.listing());
    }
  }

  private CompletableFuture<Void> adopt(VersionedMemberList next) {
    departed.addAll(newest.members());
    departed.removeAll(next.members());
    departed.remove(self);
    if (!next.members().equals(newest.members())) {
      log.info("members changed self={} members={}", self, next.members());
    }
    newest = next;
    return steps.use(next);
  }

  private Statement answer(NodeId from, Statement its) {
    take(from, its, millis -> checkTime(from, millis));
    return statement();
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
    peers.close();
  }
}
