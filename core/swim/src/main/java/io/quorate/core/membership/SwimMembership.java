package io.quorate.core.membership;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.Metrics;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.lifecycle.ClosingStage;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.transport.Address;
import io.quorate.core.transport.Datagrams;
import io.quorate.core.transport.Transport;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.random.RandomGenerator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Feeds a {@link SwimCore} from one event loop and does what it says. */
final class SwimMembership implements Membership {
  static final Logger log = LoggerFactory.getLogger(SwimMembership.class);
  private static final int BOOT_RANDOM_BITS = 20;
  private static final long FIRST_REMINDER_NANOS = TimeUnit.SECONDS.toNanos(10);
  private static final long REMINDER_NANOS = TimeUnit.MINUTES.toNanos(1);

  private final Environment environment;
  private final Scope scope;
  private final Transport transport;
  private final DatagramCodec codec;
  private final Datagrams.Socket socket;
  private final SwimCore core;
  private final Metrics.Counter dropped;
  private final Metrics.Counter failedListeners;
  private final CompletableFuture<Void> joined = new CompletableFuture<>();
  private final CompletableFuture<Void> stopped = new CompletableFuture<>();
  private final Set<Listening> listeners = new LinkedHashSet<>();
  private EventLoop.Timer timer = () -> {};

  /** The user's metadata and the transport's address, as last announced. */
  private SortedMap<String, String> ownMetadata;

  private Address announced;

  /** When dropped gossip is worth a warning again. */
  private long nextDropNanos = Long.MIN_VALUE;
  private volatile View view;
  /** The members after the step under way, for all its events: copied once, if at all. */
  private Optional<SortedMap<NodeId, Member>> members = Optional.empty();

  private SwimMembership(
      Environment environment, MembershipOptions options, Lifeguard lifeguard) {
    this.environment = environment;
    EventLoop loop = environment.eventLoop("membership");
    this.scope = new Scope(loop, environment.clock(), "membership", this::end);
    this.transport = environment.transport();
    this.ownMetadata = options.metadata();
    this.announced = transport.advertised();
    this.codec = new DatagramCodec(options.cluster(), options.key());
    describe(environment.metrics());
    this.dropped = environment.metrics().counter("membership_dropped_datagrams_total");
    this.failedListeners = environment.metrics().counter("membership_failed_listeners_total");
    this.socket = environment.datagrams().bind(options.bind(), loop, this::receive);
    Address address =
        options
            .advertise()
            .map(host -> new Address(host, socket.address().port()))
            .orElse(socket.address());
    RandomGenerator random = environment.random("membership");
    // Later starts draw greater numbers, unless the clock was set back: good enough to tell which
    // of two was first, and unique even then.
    long boot =
        environment.clock().wallMillis() << BOOT_RANDOM_BITS
            | random.nextInt(1 << BOOT_RANDOM_BITS);
    Member self =
        new Member(
            environment.self(),
            address,
            1,
            boot,
            MemberState.ALIVE,
            TransportAddressMetadata.in(ownMetadata, announced));
    this.core =
        new SwimCore(
            self,
            options.seeds(),
            options.timing(),
            lifeguard,
            codec,
            random,
            scope.nowNanos());
    this.view = new View(0, TransportAddressMetadata.without(core.members()));
    environment.metrics().gauge("membership_present", () -> view.present().size());
  }

  private static void describe(Metrics metrics) {
    metrics.describe(
        "membership_dropped_datagrams_total",
        "Gossip messages that were damaged or meant for another cluster or node.");
    metrics.describe(
        "membership_failed_listeners_total", "Events for which a listener threw an exception.");
    metrics.describe("membership_present", "Members that are alive or suspected.");
  }

  static SwimMembership start(
      Environment environment, MembershipOptions options, Lifeguard lifeguard) {
    options.requireAdvertised();
    options.requireAuthenticated();
    SwimMembership membership = new SwimMembership(environment, options, lifeguard);
    membership.scope.execute(membership::tick);
    if (!options.seeds().isEmpty()) {
      membership.remindLater(FIRST_REMINDER_NANOS, options.seeds());
    }
    Registration closing =
        ClosingStage.COMPONENTS.add(
            environment,
            () -> {
              membership.scope.execute(() -> membership.step(new SwimCore.Close()));
              return membership.stopped;
            });
    membership.stopped.whenComplete((nothing, problem) -> closing.close());
    return membership;
  }

  /** Names the seeds while none of them answers: {@link #ready} does not end by itself. */
  private void remindLater(long nanos, List<Address> seeds) {
    scope.later(
        nanos,
        () -> {
          if (!joined.isDone()) {
            log.warn(
                "no seed answers yet: it is down, or has another cluster name or key node={}"
                    + " seeds={}",
                self(),
                seeds);
            remindLater(REMINDER_NANOS, seeds);
          }
        });
  }

  @Override
  public CompletableFuture<Void> ready() {
    return ReplyFuture.of(environment, joined.copy());
  }

  @Override
  public CompletableFuture<Void> ended() {
    return ReplyFuture.ofEnd(environment, stopped);
  }

  @Override
  public View view() {
    return view;
  }

  @Override
  public void setMetadata(Map<String, String> metadata) {
    SortedMap<String, String> checked = Member.checked(metadata);
    scope.execute(() -> announce(checked));
  }

  private void announce(SortedMap<String, String> metadata) {
    ownMetadata = metadata;
    announced = transport.advertised();
    step(new SwimCore.SetMetadata(TransportAddressMetadata.in(metadata, announced)));
  }

  @Override
  public Registration listen(Executor executor, MembershipListener listener) {
    Listening listening = new Listening(executor, listener, failedListeners);
    scope.execute(
        () -> {
          View now = view;
          now.present().forEach(
              member ->
                  listening.tell(new MembershipEvent(MembershipEvent.Kind.JOINED, member, now)));
          listeners.add(listening);
        });
    return () -> {
      listening.close();
      scope.execute(() -> listeners.remove(listening));
    };
  }

  @Override
  public CompletableFuture<Void> leave() {
    scope.execute(() -> step(new SwimCore.Leave(scope.nowNanos())));
    return ended();
  }

  @Override
  public void close() {
    // Not on the loop, so that the caller can bind the port again.
    socket.close();
    scope.execute(() -> stop(null));
  }

  private void receive(Address from, byte[] payload) {
    Datagram datagram;
    try {
      datagram = codec.decode(payload);
    } catch (MalformedException e) {
      // Anybody can send us anything: counted, and not worth a line each.
      dropped.increment();
      if (scope.nowNanos() >= nextDropNanos) {
        nextDropNanos = scope.nowNanos() + REMINDER_NANOS;
        log.warn("gossip dropped node={} from={} reason={}", self(), from, e.getMessage());
      }
      return;
    }
    step(new SwimCore.Received(from, datagram, scope.nowNanos()));
  }

  private void tick() {
    // A transport that listens on all interfaces corrects its address once it has met a peer.
    if (!transport.advertised().equals(announced)) {
      announce(ownMetadata);
    }
    step(new SwimCore.Tick(scope.nowNanos()));
  }

  private void step(SwimCore.Input input) {
    if (stopped.isDone()) {
      return;
    }
    List<SwimCore.Effect> effects = core.step(input);
    members = Optional.empty();
    for (SwimCore.Effect effect : effects) {
      perform(effect);
    }
    if (core.remembered() < view.members().size()) {
      // Forgetting a member is no event, so nothing else renews the view of a quiet cluster.
      view = new View(view.version() + 1, TransportAddressMetadata.without(core.members()));
    }
    if (!stopped.isDone()) {
      timer.cancel();
      timer = scope.later(Math.max(0, core.dueNanos() - scope.nowNanos()), this::tick);
    }
  }

  private void perform(SwimCore.Effect effect) {
    if (effect instanceof SwimCore.Send send) {
      socket.send(send.to(), codec.encode(send.datagram()));
    } else if (effect instanceof SwimCore.Changed changed) {
      change(changed);
    } else if (effect instanceof SwimCore.Joined) {
      log.info("joined cluster node={} members={}", self(), view.present().size());
      joined.complete(null);
    } else if (effect instanceof SwimCore.Departed) {
      // The last view shows that this node is no longer present.
      view = new View(view.version() + 1, TransportAddressMetadata.without(core.members()));
      stop(null);
    } else if (effect instanceof SwimCore.NameTaken taken) {
      stop(
          new RefusedException(
              "node id " + self() + " is taken by a live node at " + taken.by()));
    } else {
      throw new AssertionError("unhandled effect " + effect);
    }
  }

  private void change(SwimCore.Changed changed) {
    if (members.isEmpty()) {
      members = Optional.of(TransportAddressMetadata.without(core.members()));
    }
    view = new View(view.version() + 1, members.get());
    if (changed.member().state().isPresent()) {
      TransportAddressMetadata.heed(changed.member(), transport);
    }
    MembershipEvent event =
        new MembershipEvent(changed.kind(), TransportAddressMetadata.without(changed.member()), view);
    log.info(
        "membership changed node={} kind={} member={} incarnation={}",
        self(),
        changed.kind(),
        changed.member().id(),
        changed.member().incarnation());
    listeners.removeIf(Listening::isClosed);
    listeners.forEach(listening -> listening.tell(event));
  }

  private void stop(RefusedException reason) {
    if (stopped.isDone()) {
      return;
    }
    timer.cancel();
    scope.close();
    socket.close();
    if (reason == null) {
      end();
    } else {
      log.error("membership stopped node={} reason={}", self(), reason.getMessage());
      joined.completeExceptionally(reason);
      stopped.completeExceptionally(reason);
    }
  }

  private void end() {
    joined.completeExceptionally(new RefusedException("membership was closed"));
    stopped.complete(null);
  }

  private NodeId self() {
    return environment.self();
  }
}
