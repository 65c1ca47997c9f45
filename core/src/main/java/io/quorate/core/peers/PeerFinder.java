package io.quorate.core.peers;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.lifecycle.ClosingStage;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.rights.ClientFacingHandler;
import io.quorate.core.rights.PeerAuthorizer;
import io.quorate.core.storage.Storage;
import io.quorate.core.transport.Address;
import io.quorate.core.transport.Endpoint;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeSet;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds the other nodes of a cluster and announces this node to them.
 *
 * <p>The finder repeatedly asks for nodes at a few of the configured addresses. The first node that
 * answers sends the addresses of all others. Updates spread by gossip: each node forwards an entry
 * once, to a few connected nodes. Each node keeps connections to a few others for this purpose; all
 * further connections are made when there is a message to send.
 *
 * <p>A node that closes announces its departure, and all others remove it. A node that disappears
 * is removed after some hours without contact. Owned by one event loop.
 */
public final class PeerFinder {
  /** The name is public, but no user's service should have it. */
  static final String SERVICE = "quorate.peers";

  /**
   * Carries the addresses of nodes that have left, in the same format. Released nodes have no such
   * service and drop these messages.
   */
  static final String DEPARTURES = "quorate.peers.left";

  private static final Logger log = LoggerFactory.getLogger(PeerFinder.class);

  /** Addresses tried per search, and nodes to which a node stays connected. */
  private static final int FEW = 3;

  /** The number of nodes to which an update is forwarded. */
  private static final int FANOUT = 8;

  /** Searches at the short initial interval. */
  private static final int FIRST_LOOKS = 3;

  private static final long FIRST_DELAY_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
  private static final long ALONE_DELAY_NANOS = TimeUnit.SECONDS.toNanos(1);
  private static final long DELAY_NANOS = TimeUnit.SECONDS.toNanos(10);

  /** Updates that arrive within this time are forwarded together. */
  private static final long GATHER_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

  /** Addresses that become known within this time are stored together. */
  private static final long SAVE_DELAY_NANOS = TimeUnit.SECONDS.toNanos(1);

  /** Searches between two messages with all known nodes, in case an update was lost. */
  private static final int REPEAT_LOOKS = 6;

  /** Time without contact after which a node is asked whether it is still there. */
  private static final long DOUBT_NANOS = TimeUnit.HOURS.toNanos(1);

  /** Time without contact after which a node is removed. */
  private static final long FORGET_NANOS = TimeUnit.HOURS.toNanos(3);

  /** Failed searches after which a warning is logged. */
  private static final int WARNING_FAILURES = 10;

  private final Environment environment;
  private final PeerAuthorizer rights;
  private final List<Address> places;
  private final EventLoop loop;
  private final Scope scope;
  private final RandomGenerator random;
  private final Optional<PeerFile> file;

  /** Executes accesses to {@link #file}. */
  private final Executor blocking;

  /** Addresses of other nodes from the time before the last restart. */
  private List<Address> remembered = List.of();

  private boolean saving;
  private final PeerDirectory directory = new PeerDirectory(PeerDirectory.MAX_NODES);
  private final TreeSet<NodeId> connected = new TreeSet<>();

  /** Entries to be forwarded, by node. */
  private final Map<NodeId, AnnouncedAddress> news = new LinkedHashMap<>();

  private final Map<NodeId, AnnouncedAddress> departures = new LinkedHashMap<>();
  private EventLoop.Timer next;
  private boolean gathering;
  private AnnouncedAddress self;
  private Endpoint endpoint;
  private Endpoint departing;
  private int attempts;

  /** The index of the configured address that is tried next. */
  private int nextPlace;

  /** True if this node's own entry must be sent to the others again soon. */
  private boolean outdated;

  private PeerFinder(Environment environment, List<Address> places, Optional<Storage> storage) {
    this.environment = environment;
    this.rights = PeerAuthorizer.of(environment);
    // Without configured addresses, a node must not contact others by itself.
    this.file =
        storage.filter(files -> !places.isEmpty()).map(files -> new PeerFile(files, places));
    this.blocking = environment.blockingExecutor("peers");
    this.places = places;
    this.loop = environment.eventLoop("peers");
    this.scope = new Scope(loop, environment.clock(), "search for peers");
    this.random = environment.random("peers");
    this.nextPlace = places.size() > FEW ? random.nextInt(places.size()) : 0;
    this.self =
        new AnnouncedAddress(
            environment.self(),
            environment.clock().wallMillis(),
            environment.transport().advertised());
  }

  /**
   * Starts to search at {@code places}, and to answer searches of others, until the environment
   * closes.
   *
   * @param storage keeps the addresses of other nodes, for a restart while none of {@code places}
   *     answers
   */
  public static void start(
      Environment environment, List<Address> places, Optional<Storage> storage) {
    begin(environment, places, storage);
  }

  static PeerFinder begin(
      Environment environment, List<Address> places, Optional<Storage> storage) {
    PeerFinder finder = new PeerFinder(environment, places, storage);
    finder.scope.execute(finder::begin);
    ClosingStage.COMPONENTS.add(environment, finder::leave);
    return finder;
  }

  /** The other nodes that this one knows. Call this on the loop. */
  List<NodeId> known() {
    return directory.all().stream().map(AnnouncedAddress::id).toList();
  }

  private void begin() {
    endpoint = environment.transport().open(SERVICE, loop, new Finding());
    departing =
        environment
            .transport()
            .open(
                DEPARTURES,
                loop,
                new ClientFacingHandler() {
                  @Override
                  public void onMessage(NodeId from, byte[] payload) {
                    read(from, payload, rights.isMember(from), PeerFinder.this::departed);
                  }
                });
    file.ifPresent(stored -> onDisk(stored::read, read -> remembered = read));
    look();
  }

  private <T> void onDisk(Callable<T> access, Consumer<T> next) {
    CompletableFuture<T> done = scope.blocking(blocking, access);
    scope.then(
        done,
        (result, failure) -> {
          if (failure == null) {
            next.accept(result);
          } else if (!scope.isClosed()) {
            log.warn("file of peers not accessed node={}", environment.self(), failure);
          }
        });
  }

  private void save() {
    if (file.isPresent() && !saving) {
      saving = true;
      scope.later(
          SAVE_DELAY_NANOS,
          () -> {
            saving = false;
            List<Address> some =
                some(directory.all(), PeerFile.MAX_NODES).stream()
                    .map(AnnouncedAddress::address)
                    .toList();
            onDisk(
                () -> {
                  file.get().write(some);
                  return some;
                },
                written -> {});
          });
    }
  }

  /** Announces to the others that this node leaves. */
  private CompletableFuture<Void> leave() {
    CompletableFuture<Void> told = new CompletableFuture<>();
    Runnable announce =
        () -> {
          byte[] message = AnnouncedAddress.MESSAGE.encode(List.of(self));
          some(gossiping(), FANOUT).forEach(peer -> departing.send(peer, message));
          scope.close();
          told.complete(null);
        };
    if (!scope.offer(announce)) {
      told.complete(null);
    }
    return told;
  }

  /** Port 0 is only valid as this node's own listen address. */
  private boolean isOwn(Address place) {
    return place.port() == 0
        || place.equals(environment.transport().address())
        || place.equals(environment.transport().advertised());
  }

  private void look() {
    attempts++;
    readvertise();
    List<Address> searched = nextPlaces();
    if (connected.isEmpty()) {
      searched.addAll(some(remembered, FEW));
    }
    for (Address place : searched) {
      environment.transport().meet(place).thenAccept(met -> scope.execute(() -> met(place, met)));
    }
    if (attempts == WARNING_FAILURES
        && connected.isEmpty()
        && !places.stream().allMatch(this::isOwn)) {
      log.warn("no other node answers yet node={} at={}", environment.self(), places);
    }
    stayConnected();
    if (attempts % REPEAT_LOOKS == 0) {
      some(gossiping(), 1).forEach(this::tellAll);
    }
    doubt();
    long most = connected.isEmpty() ? ALONE_DELAY_NANOS : DELAY_NANOS;
    long delay = Math.min(most, FIRST_DELAY_NANOS << Math.min(attempts, 10));
    next = scope.later(delay - random.nextLong(delay / 4), this::look);
  }

  /** A few of the configured addresses, in turn: a single one that answers is found soon. */
  private List<Address> nextPlaces() {
    List<Address> some = new ArrayList<>();
    for (int i = 0; i < Math.min(FEW, places.size()); i++) {
      some.add(places.get(nextPlace));
      nextPlace = (nextPlace + 1) % places.size();
    }
    return some;
  }

  /** Searches at the initial interval again: a lost node may return and know no other node. */
  private void lookSoon() {
    if (!places.isEmpty() && attempts > FIRST_LOOKS) {
      attempts = FIRST_LOOKS;
      next.cancel();
      next = scope.later(FIRST_DELAY_NANOS, this::look);
    }
  }

  /** Sends this node's address to a few nodes found at an address, unless they are known. */
  private void met(Address place, List<NodeId> nodes) {
    if (places.contains(place)) {
      nodes.forEach(rights::configure);
    }
    some(nodes.stream().filter(node -> !directory.knows(node)).toList(), FEW).forEach(this::greet);
  }

  /** The transport may have learned the address at which other nodes reach this one. */
  private void readvertise() {
    Address advertised = environment.transport().advertised();
    if (!advertised.equals(self.address())) {
      self = new AnnouncedAddress(self.id(), self.start() + 1, advertised);
      spread(news, self);
    }
  }

  private void stayConnected() {
    directory.preferredBy(self.id()).stream()
        .limit(FEW)
        .filter(node -> !connected.contains(node))
        .forEach(node -> {
          directory.tried(node);
          greet(node);
        });
  }

  /** Checks the node without contact for the longest time, and removes it after some hours. */
  private void doubt() {
    long now = environment.clock().monotonicNanos();
    directory
        .longestUnseen(connected, now)
        .filter(node -> directory.unseenNanos(node.id(), now) > DOUBT_NANOS)
        .ifPresent(node ->
            environment
                .transport()
                .meet(node.address())
                .thenAccept(met -> scope.execute(() -> answered(node, met.contains(node.id())))));
  }

  private void answered(AnnouncedAddress node, boolean isThere) {
    long now = environment.clock().monotonicNanos();
    if (isThere) {
      directory.seen(node.id(), now);
    } else if (directory.knows(node.id())
        && directory.unseenNanos(node.id(), now) > FORGET_NANOS
        && directory.forget(node)) {
      log.info("peer removed after hours without contact node={} peer={}", self.id(), node.id());
      environment.transport().forgetPeer(node.id());
    }
  }

  /** The connected nodes that forward updates. A thousand clients must not crowd them out. */
  private Collection<NodeId> gossiping() {
    List<NodeId> known = connected.stream().filter(directory::knows).toList();
    return connected.size() <= FANOUT || known.isEmpty() ? connected : known;
  }

  /** Up to {@code count} of {@code all}, at random. */
  private <T> List<T> some(Iterable<T> all, int count) {
    List<T> chosen = new ArrayList<>();
    all.forEach(chosen::add);
    if (chosen.size() > count) {
      for (int i = 0; i < count; i++) {
        Collections.swap(chosen, i, i + random.nextInt(chosen.size() - i));
      }
      return List.copyOf(chosen.subList(0, count));
    }
    return chosen;
  }

  /**
   * Sends {@code peer} the address of this node, and that of one other node if there is any. A
   * message with the sender alone means that it knows no other node and wants an answer.
   */
  private void greet(NodeId peer) {
    readvertise();
    List<AnnouncedAddress> greeting = new ArrayList<>(List.of(self));
    some(directory.all(), 1).forEach(greeting::add);
    send(endpoint, peer, greeting);
  }

  private void tellAll(NodeId peer) {
    send(endpoint, peer, withSelf(directory.all()));
  }

  /** This node and {@code others}; if there are none, this node twice, since it wants no answer. */
  private List<AnnouncedAddress> withSelf(Collection<AnnouncedAddress> others) {
    List<AnnouncedAddress> all = new ArrayList<>(List.of(self));
    all.addAll(others.isEmpty() ? List.of(self) : others);
    return all;
  }

  /** Delivery is not confirmed; lost entries are repeated later. */
  private static void send(Endpoint endpoint, NodeId peer, List<AnnouncedAddress> all) {
    endpoint.send(peer, AnnouncedAddress.MESSAGE.encode(all));
  }

  /** Handles connections and messages about live nodes. */
  private final class Finding implements ClientFacingHandler {
    @Override
    public void onConnected(NodeId peer) {
      connected.add(peer);
      if (rights.usesNamedMembers() && !rights.isMember(peer)) {
        // The peer may have just started at a configured address.
        lookSoon();
      }
      directory.seen(peer, environment.clock().monotonicNanos());
      if (!directory.knows(peer)) {
        // Contains this node alone, so the peer answers.
        send(endpoint, peer, List.of(self));
      }
    }

    @Override
    public void onDisconnected(NodeId peer) {
      connected.remove(peer);
      if (directory.knows(peer) || connected.size() <= FANOUT) {
        lookSoon();
      }
      directory.seen(peer, environment.clock().monotonicNanos());
    }

    @Override
    public void onMessage(NodeId from, byte[] payload) {
      // A node that may not know all members can need an address before it learns of them. A false
      // address leads to no other node, since certificates are checked.
      boolean trusted =
          rights.isMember(from) || rights.mayLackMembers() || rights.usesNamedMembers();
      List<AnnouncedAddress> heard = read(from, payload, trusted, PeerFinder.this::learn);
      if (heard.size() == 1 && heard.get(0).id().equals(from)) {
        tellAll(from);
      }
    }
  }

  /** Passes the entries to {@code consumer}. An untrusted sender can speak only for itself. */
  private List<AnnouncedAddress> read(
      NodeId from, byte[] payload, boolean trusted, Consumer<AnnouncedAddress> consumer) {
    try {
      List<AnnouncedAddress> all = AnnouncedAddress.MESSAGE.decode(payload);
      all.stream().filter(node -> trusted || node.id().equals(from)).forEach(consumer);
      return all;
    } catch (MalformedException e) {
      log.warn("peer address record not readable peer={} problem={}", from, e.getMessage());
      return List.of();
    }
  }

  private void learn(AnnouncedAddress heard) {
    if (heard.id().equals(self.id())) {
      outdo(heard);
      return;
    }
    if (directory.learn(heard, environment.clock().monotonicNanos())) {
      environment.transport().suggestPeer(heard.id(), heard.address());
      log.debug(
          "peer found node={} peer={} address={}", environment.self(), heard.id(), heard.address());
      departures.remove(heard.id());
      spread(news, heard);
      save();
    } else if (connected.contains(heard.id())) {
      // The node is alive, so its clock was ahead when it left: it has to announce a later start.
      directory
          .endOf(heard.id())
          .map(start -> new AnnouncedAddress(heard.id(), start, heard.address()))
          .ifPresent(last -> send(endpoint, heard.id(), List.of(self, last)));
    }
  }

  private void departed(AnnouncedAddress left) {
    if (!left.id().equals(self.id()) && directory.forget(left)) {
      log.debug("peer has left node={} peer={}", environment.self(), left.id());
      environment.transport().forgetPeer(left.id());
      news.remove(left.id());
      spread(departures, left);
      if (!directory.all().isEmpty()) {
        save();
      }
    }
  }

  private void spread(Map<NodeId, AnnouncedAddress> what, AnnouncedAddress entry) {
    what.put(entry.id(), entry);
    if (!gathering) {
      gathering = true;
      scope.later(GATHER_NANOS, this::spreadNow);
    }
  }

  private void spreadNow() {
    gathering = false;
    List<NodeId> peers = some(gossiping(), FANOUT);
    if (!news.isEmpty()) {
      List<AnnouncedAddress> all = withSelf(news.values());
      peers.forEach(peer -> send(endpoint, peer, all));
    }
    if (!departures.isEmpty()) {
      List<AnnouncedAddress> all = List.copyOf(departures.values());
      peers.forEach(peer -> send(departing, peer, all));
    }
    news.clear();
    departures.clear();
  }

  /** Announces a start after {@code earlier}, which came from a clock that was ahead. */
  private void outdo(AnnouncedAddress earlier) {
    boolean same = earlier.start() == self.start() && earlier.address().equals(self.address());
    if (earlier.start() < self.start() || same) {
      return;
    }
    self = new AnnouncedAddress(self.id(), earlier.start() + 1, self.address());
    if (!outdated) {
      outdated = true;
      // Delayed: if another live node has the same name, the two would otherwise send without end.
      scope.later(
          ALONE_DELAY_NANOS,
          () -> {
            outdated = false;
            spread(news, self);
          });
    }
  }
}
