package io.quorate.models;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.transport.Address;
import io.quorate.models.core.ReplicaLeaseTable;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;

/** Finds the driver through any member, and sends it requests. Owned by the scope. */
final class ReleaseDriverClient {
  /** Covers a held heartbeat and a slow link. */
  static final Duration TIMEOUT = Duration.ofNanos(ReplicaLeaseTable.HOLD_NANOS).plusSeconds(4);

  private static final long FIRST_PAUSE_NANOS = 100_000_000L;

  private final Environment environment;
  private final Scope scope;
  private final RegistryMessenger messenger;
  private final RandomGenerator random;

  /** Empty on a member, which asks itself. */
  private final List<Address> given;

  /** The given addresses, and those that the driver has named, since members get replaced. */
  private List<Address> members;

  /** Also read by other threads. */
  private volatile Optional<NodeId> driver = Optional.empty();

  private int turn;
  private int failures;

  ReleaseDriverClient(Environment environment, Scope scope, List<Address> given) {
    this.environment = environment;
    this.scope = scope;
    this.messenger = RegistryMessenger.of(environment);
    this.random = environment.random("driver");
    this.given = given;
    this.members = given;
    this.turn = random.nextInt(1_000);
  }

  boolean isMember() {
    return given.isEmpty();
  }

  Optional<NodeId> driver() {
    return driver;
  }

  List<Address> members() {
    return members;
  }

  void learn(List<Address> named) {
    if (!named.isEmpty()) {
      members = Stream.concat(given.stream(), named.stream()).distinct().toList();
    }
  }

  /** Makes one attempt. After a failure, call {@link #backOff}. */
  CompletableFuture<RegistryMessage> ask(RegistryMessage request) {
    return driver
        .map(CompletableFuture::completedFuture)
        .orElseGet(this::anyMember)
        .thenCompose(node -> ask(node, request, true));
  }

  private CompletableFuture<RegistryMessage> ask(
      NodeId node, RegistryMessage request, boolean follows) {
    return messenger
        .ask(node, request, TIMEOUT)
        .thenCompose(answer -> {
          if (!(answer instanceof RegistryMessage.Redirect redirect)) {
            driver = Optional.of(node);
            failures = 0;
            return CompletableFuture.completedFuture(answer);
          } else if (!follows) {
            throw new RefusedException("the driver is changing");
          }
          redirect
              .address()
              .filter(any -> !isMember())
              .ifPresent(
                  address -> environment.transport().suggestPeer(redirect.driver(), address));
          return ask(redirect.driver(), request, false);
        });
  }

  private CompletableFuture<NodeId> anyMember() {
    if (isMember()) {
      return CompletableFuture.completedFuture(environment.self());
    }
    Address address = members.get(Math.floorMod(turn++, members.size()));
    return environment
        .transport()
        .meet(address)
        .thenApplyAsync(
            nodes -> {
              if (nodes.isEmpty()) {
                throw new RefusedException(
                    ("no member answers at "
                            + address
                            + " "
                            + environment.transport().failedVisits())
                        .strip());
              }
              return nodes.get(random.nextInt(nodes.size()));
            },
            scope);
  }

  /**
   * Drops the known driver, and returns the pause before the next attempt: up to 3.2 s for a
   * client.
   */
  long backOff() {
    driver = Optional.empty();
    failures = Math.min(failures + 1, isMember() ? 2 : 5);
    long mostNanos = FIRST_PAUSE_NANOS << failures;
    return mostNanos - random.nextLong(mostNanos / 2);
  }
}
