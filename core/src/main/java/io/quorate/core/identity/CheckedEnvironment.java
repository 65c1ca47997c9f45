package io.quorate.core.identity;

import io.quorate.core.Clock;
import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.Faults;
import io.quorate.core.Metrics;
import io.quorate.core.NodeId;
import io.quorate.core.Registration;
import io.quorate.core.callback.OpenReplyRegistry;
import io.quorate.core.lifecycle.ClosingStage;
import io.quorate.core.lifecycle.OwnedComponents;
import io.quorate.core.rights.PeerAuthorizer;
import io.quorate.core.storage.Storage;
import io.quorate.core.transport.Address;
import io.quorate.core.transport.Datagrams;
import io.quorate.core.transport.Endpoint;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Transport;
import io.quorate.core.transport.rpc.PeerCheckingTransport;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;

/**
 * A user's environment, completed with the parts that a cluster needs: a transport that checks its
 * peers, and the singletons and hooks that the interface's default methods cannot keep.
 * Thread-safe.
 */
public final class CheckedEnvironment implements Environment {
  private final Environment environment;

  /** Null if the user's environment keeps its components. */
  private final OwnedComponents components;

  private volatile Transport transport;

  private CheckedEnvironment(Environment environment) {
    this.environment = environment;
    this.transport = environment.transport();
    this.components = keepsComponents(environment) ? null : new OwnedComponents();
  }

  /** The default of {@link Environment#shared} creates another instance for each call. */
  private static boolean keepsComponents(Environment environment) {
    OwnedComponents first = OwnedComponents.of(environment);
    return first == OwnedComponents.of(environment);
  }

  /**
   * Returns {@code environment} for a node of {@code cluster}, with the checks that it lacks.
   *
   * @param initialMembers become known to a user's transport, which may be unable to find peers
   * @param durable true if the node keeps the id of its cluster in its storage
   */
  public static Environment of(
      Environment environment,
      String cluster,
      SortedMap<NodeId, Address> initialMembers,
      boolean durable) {
    Transport own = environment.transport();
    if (own instanceof PeerCheckingTransport) {
      // The transport checks peers against the identity and the rights of its own environment.
      if (!keepsComponents(environment)) {
        throw new IllegalArgumentException(
            "environment uses the transport of another Environment, so it must also forward"
                + " Environment.shared, Environment.onClose and the other default methods to it;"
                + " was "
                + environment.getClass().getName());
      }
      return durable ? withLineage(environment, initialMembers.keySet()) : environment;
    }
    initialMembers.forEach((id, address) -> {
      if (!id.equals(environment.self())) {
        own.suggestPeer(id, address);
      }
    });
    if (delegates(environment, ActiveTransport.of(environment).current())) {
      return durable ? withLineage(environment, initialMembers.keySet()) : environment;
    }
    CheckedEnvironment checked = new CheckedEnvironment(environment);
    // Before the first handshake, in which a node without an id is admitted by name.
    Optional<LineageDriver> lineage = durable ? Optional.of(load(checked)) : Optional.empty();
    checked.transport =
        new CheckedTransport(
            own,
            new IdentityHandshakeHandler(checked, own, cluster),
            PeerAuthorizer.of(checked),
            environment.clock());
    ActiveTransport.of(checked).replace(checked.transport);
    lineage.ifPresent(driver -> driver.start(checked));
    return checked;
  }

  /** Covers a real node whose files are in a user's storage. Simulated nodes have no settings. */
  private static Environment withLineage(Environment environment, Set<NodeId> initialMembers) {
    Identity identity = Identity.of(environment);
    if (!identity.settings().name().isEmpty()
        && identity.lineages().own().equals(DirectoryLineage.UNKNOWN)) {
      LineageDriver driver = load(environment);
      driver.start(environment);
      driver.announceTo(initialMembers);
    }
    return environment;
  }

  private static LineageDriver load(Environment environment) {
    Identity identity = Identity.of(environment);
    identity.load(environment.storage());
    return identity.lineageDriver(environment.storage(), NodeLocation.of(environment));
  }

  /** Returns whether the user's transport opens its services on one that checks the peers. */
  private static boolean delegates(Environment environment, Transport inner) {
    if (!(inner instanceof PeerCheckingTransport)) {
      return false;
    }
    EventLoop loop = environment.eventLoop(IdentityHandshakeHandler.SERVICE);
    Endpoint probe =
        environment.transport().open(IdentityHandshakeHandler.SERVICE, loop, Handler.NONE);
    try (probe) {
      inner.open(IdentityHandshakeHandler.SERVICE, loop, Handler.NONE).close();
      return false;
    } catch (IllegalStateException alreadyOpen) {
      return true;
    }
  }

  @Override
  public Transport transport() {
    return transport;
  }

  @Override
  public <T> T shared(Class<T> type, Supplier<? extends T> maker) {
    return components == null ? environment.shared(type, maker) : components.shared(type, maker);
  }

  @Override
  public Registration onClose(Supplier<? extends CompletionStage<?>> ending) {
    return components == null ? environment.onClose(ending) : components.onClose(ending);
  }

  @Override
  public void close() {
    if (components == null) {
      environment.close();
      return;
    }
    components.endUpTo(
        ClosingStage.COMPONENTS, inEventLoop() ? 0 : OwnedComponents.WORK_NANOS, this);
    environment.close();
    OpenReplyRegistry.of(this).close(self());
  }

  @Override
  public NodeId self() {
    return environment.self();
  }

  @Override
  public Optional<String> zone() {
    return environment.zone();
  }

  @Override
  public Clock clock() {
    return environment.clock();
  }

  @Override
  public EventLoop eventLoop(String name) {
    return environment.eventLoop(name);
  }

  @Override
  public Executor blockingExecutor(String name) {
    return environment.blockingExecutor(name);
  }

  @Override
  public Executor callbackExecutor() {
    return environment.callbackExecutor();
  }

  @Override
  public Executor urgentCallbackExecutor() {
    return environment.urgentCallbackExecutor();
  }

  @Override
  public boolean inEventLoop() {
    return environment.inEventLoop();
  }

  @Override
  public Datagrams datagrams() {
    return environment.datagrams();
  }

  @Override
  public Storage storage() {
    return environment.storage();
  }

  @Override
  public RandomGenerator random(String use) {
    return environment.random(use);
  }

  @Override
  public Metrics metrics() {
    return environment.metrics();
  }

  @Override
  public Faults faults() {
    return environment.faults();
  }

  @Override
  public CompletableFuture<Void> ended() {
    return environment.ended();
  }
}
