package io.quorate.core.pubsub.host;

import io.quorate.core.NodeId;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import io.quorate.core.pubsub.broker.protocol.BrokerConnection;
import io.quorate.core.rights.AccessRules;
import io.quorate.core.rights.PeerAuthorizer;
import io.quorate.core.rights.RequiredRight;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Enforces the rights of clients with grants on the sessions that they use through this host. Each
 * session belongs to one peer. Its subscriptions are compared with that peer's rights every second,
 * and the session is closed if a right has ended. The client's other subscriptions continue in a
 * new session. Thread-safe.
 */
public final class ClientSessionAuthorizer {
  private static final Logger log = LoggerFactory.getLogger(PeerAuthorizer.class);
  private static final long REVIEW_NANOS = 1_000_000_000L;

  /** The time after which an unused session without subscriptions leaves the table. */
  private static final long IDLE_NANOS = 60_000_000_000L;

  /** A tenth of the sessions of a broker, so that one peer cannot use them all. */
  private static final int MAX_PER_PEER = 1_000;

  private static final int MAX_SUGGESTIONS = 20;

  /** A broker that shows its subscriptions. All sessions of other brokers end with the rules. */
  public interface Inspectable {
    /** The present subscriptions of {@code sessions}. */
    CompletableFuture<List<BrokerCommand.Subscribe>> subscriptions(Collection<String> sessions);
  }

  /** The owner of a session, the rules at its first use, and the time of its last use. */
  private record Use(NodeId peer, AccessRules rules, long nanos) {}

  private final PeerAuthorizer rights;
  private final BrokerConnection broker;
  private final Scope scope;
  private final AtomicBoolean expectsReaders = new AtomicBoolean();

  /** By session. Guarded by this, as are the fields below. */
  private final SortedMap<String, Use> uses = new TreeMap<>();

  private boolean reviewing;
  private boolean closed;
  private List<String> suggestions = List.of();

  ClientSessionAuthorizer(PeerAuthorizer rights, BrokerConnection broker, Scope scope) {
    this.rights = rights;
    this.broker = broker;
    this.scope = scope;
  }

  /** Returns whether any client may be restricted to reading. */
  public boolean needGrants() {
    return rights.needGrants();
  }

  /** Lets the broker note which groups have consumers, if clients need grants. May be repeated. */
  public void expectReaders() {
    if (needGrants() && broker instanceof Inspectable && !expectsReaders.getAndSet(true)) {
      scope.then(
          broker.submit(new BrokerCommand.Restrict("none", 0, true)),
          (done, failure) -> expectsReaders.set(failure == null));
    }
  }

  /** The rights that {@code peer} needs for {@code command}. Notes the use of its session. */
  public List<RequiredRight> needsOf(NodeId peer, BrokerCommand command) {
    List<RequiredRight> needs = new ArrayList<>(needsOf(command));
    TopicRights.sessionOf(command).ifPresent(session -> needs.addAll(toUse(peer, session)));
    return needs;
  }

  /** The right to read admits a client to groups only until the rules name the consumers. */
  private List<RequiredRight> needsOf(BrokerCommand command) {
    return command instanceof BrokerCommand.Subscribe wish
            && !wish.readOnly()
            && wish.group().isPresent()
            && rights.namesConsumers(wish.pattern().value())
        ? TopicRights.toConsume(wish)
        : TopicRights.needsOf(command);
  }

  /** The reason why {@code peer} may not receive the effects of {@code session}, if any. */
  public Optional<String> refusal(NodeId peer, String session) {
    return rights.refusal(peer, toUse(peer, session));
  }

  /** No rule can grant the session of another peer. */
  private List<RequiredRight> toUse(NodeId peer, String session) {
    return !rights.needsGrants(peer) || claim(peer, session)
        ? List.of()
        : List.of(RequiredRight.toWrite("session/" + session));
  }

  private synchronized boolean claim(NodeId peer, String session) {
    Use last = uses.get(session);
    if (last == null ? !mayOpen(peer, session) : !last.peer.equals(peer)) {
      return false;
    }
    uses.put(session, new Use(peer, last == null ? rights.rules() : last.rules, scope.nowNanos()));
    if (!reviewing) {
      reviewing = true;
      scope.execute(this::reviewLater);
    }
    return true;
  }

  private boolean mayOpen(NodeId peer, String session) {
    return SessionNames.mayBelongTo(peer, session)
        && uses.values().stream().filter(use -> use.peer.equals(peer)).count() < MAX_PER_PEER;
  }

  /** Returns {@code command} as it takes effect with the rights of {@code peer}. */
  public BrokerCommand restricted(NodeId peer, BrokerCommand command) {
    return command instanceof BrokerCommand.Subscribe wish
            && mayOnlyRead(peer, wish)
            && broker instanceof Inspectable
        ? wish.withReadOnly(true)
        : command;
  }

  private boolean mayOnlyRead(NodeId peer, BrokerCommand.Subscribe wish) {
    return !TopicRights.toConsume(wish).stream().allMatch(need -> rights.permits(peer, need));
  }

  /** The lines that the file of rights lacks for clients that work in a group as readers. */
  public synchronized List<String> suggestions() {
    return suggestions;
  }

  private synchronized void reviewLater() {
    reviewing = !closed && !uses.isEmpty();
    if (reviewing) {
      scope.later(REVIEW_NANOS, this::review);
    }
  }

  private void review() {
    expectReaders();
    SortedMap<String, Use> known;
    synchronized (this) {
      known = new TreeMap<>(uses);
    }
    scope.then(
        broker instanceof Inspectable inspectable
            ? inspectable.subscriptions(known.keySet()).thenCompose(all -> enforce(known, all))
            : closeIfRulesChanged(known),
        (done, failure) -> {
          if (failure != null) {
            log.debug("sessions not reviewed, the next round repeats it", failure);
          }
          reviewLater();
        });
  }

  private CompletableFuture<Void> enforce(
      Map<String, Use> known, List<BrokerCommand.Subscribe> subscriptions) {
    Set<BrokerCommand> corrections = new LinkedHashSet<>();
    SortedSet<String> missing = new TreeSet<>();
    Set<String> subscribed = new TreeSet<>();
    for (BrokerCommand.Subscribe each : subscriptions) {
      subscribed.add(each.session());
      NodeId peer = known.get(each.session()).peer;
      boolean readOnly = mayOnlyRead(peer, each);
      if (rights.refusal(peer, needsOf(each.withReadOnly(false))).isPresent()) {
        corrections.add(new BrokerCommand.CloseSession(each.session()));
      } else if (readOnly != each.readOnly()) {
        corrections.add(new BrokerCommand.Restrict(each.session(), each.subscription(), readOnly));
      } else if (readOnly && each.group().isPresent()) {
        String topics = AccessRules.nameFor(each.pattern().value());
        missing.add(
            "client "
                + PeerAuthorizer.nameOf(peer)
                + " "
                + RequiredRight.toConsume(topics, each.group().get()));
      }
    }
    reviewed(subscribed, missing);
    return FutureCombinators.each(corrections, broker::submit);
  }

  private CompletableFuture<Void> closeIfRulesChanged(Map<String, Use> known) {
    reviewed(Set.of(), Set.of());
    return FutureCombinators.each(
        known.keySet().stream()
            .filter(name -> !known.get(name).rules.equals(rights.rules()))
            .toList(),
        name -> broker.submit(new BrokerCommand.CloseSession(name)));
  }

  private synchronized void reviewed(Set<String> subscribed, Set<String> missing) {
    long nowNanos = scope.nowNanos();
    uses.entrySet()
        .removeIf(use ->
            nowNanos - use.getValue().nanos > IDLE_NANOS && !subscribed.contains(use.getKey()));
    suggestions = missing.stream().limit(MAX_SUGGESTIONS).toList();
  }

  synchronized void close() {
    closed = true;
  }
}
