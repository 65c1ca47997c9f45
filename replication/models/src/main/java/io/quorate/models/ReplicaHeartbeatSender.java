package io.quorate.models;

import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import io.quorate.models.core.RegistryReplicaState;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Renews a replica's lease: reports the replica's state to the driver, and forwards the driver's
 * answers. Owned by the scope.
 *
 * <p>The driver also answers as soon as a source of files is free. The next heartbeat follows at
 * once, with the replica's state if that has changed.
 */
final class ReplicaHeartbeatSender {
  private static final Logger log = LoggerFactory.getLogger(ModelRegistry.class);
  private static final Duration LEAVE_TIMEOUT = Duration.ofSeconds(1);

  /** The failed attempts in a row after which a replica manages without the driver. */
  private static final int ATTEMPTS = 3;

  /** The failed attempts that outlast an election. */
  private static final int WARNING_ATTEMPTS = 8;

  private final RegistryContext context;
  private final ReleaseDriverClient client;
  private final Supplier<RegistryReplicaState> state;
  private final Consumer<RegistryMessage.Source> onSource;
  private RegistryMessage.Cursor cursor = RegistryMessage.Cursor.START;

  /** The last state that was sent; empty if the driver may lack it. */
  private Optional<RegistryReplicaState> sent = Optional.empty();

  private long latest;
  private boolean isPlanned;
  private boolean isHeard;
  private long failures;
  private String failure = "";

  ReplicaHeartbeatSender(
      RegistryContext context,
      ReleaseDriverClient client,
      Supplier<RegistryReplicaState> state,
      Consumer<RegistryMessage.Source> onSource) {
    this.context = context;
    this.client = client;
    this.state = state;
    this.onSource = onSource;
  }

  /** Returns whether the driver has answered the last heartbeat, and so would notice a crash. */
  boolean isHeard() {
    return isHeard;
  }

  /** The reason why the driver is unreachable; empty while it may still answer. */
  Optional<String> outage() {
    return failures >= ATTEMPTS ? Optional.of(failure) : Optional.empty();
  }

  /** Reports a change without waiting for the held heartbeat. */
  void sendSoon() {
    if (isHeard && !isPlanned) {
      isPlanned = true;
      context
          .scope()
          .execute(() -> {
            isPlanned = false;
            if (isHeard) {
              send();
            }
          });
    }
  }

  /** Sends a heartbeat. The answer to the latest one leads to the next. */
  void send() {
    if (context.scope().isClosed()) {
      return;
    }
    long number = ++latest;
    Optional<RegistryReplicaState> now = Optional.of(state.get());
    RegistryMessage beat =
        new RegistryMessage.Heartbeat(
            context.process(),
            Optional.of(cursor).filter(any -> !client.isMember()),
            now.equals(sent) ? Optional.empty() : now);
    sent = now;
    context
        .scope()
        .then(
            FutureCombinators.begun(() -> client.ask(beat))
                .thenApply(RegistryMessage.Orders.class::cast),
            (orders, failed) -> {
              if (context.scope().isClosed()) {
                return;
              } else if (failed == null) {
                follow(orders, number == latest);
              } else if (number == latest) {
                retry(failed);
              } else {
                sent = Optional.empty();
              }
            });
  }

  private void follow(RegistryMessage.Orders orders, boolean isLatest) {
    if (isLatest) {
      isHeard = true;
      failures = 0;
      sendSoon();
    }
    client.learn(orders.members());
    orders
        .page()
        .ifPresent(page -> {
          cursor = page.next();
          context.copy().adopt(page.listings(), page.isLast(), true);
        });
    orders.sources().forEach(onSource);
  }

  private void retry(Throwable cause) {
    isHeard = false;
    sent = Optional.empty();
    failure = FailureInspector.reason(cause);
    if (++failures == WARNING_ATTEMPTS && !client.isMember()) {
      log.warn("members not reached, will retry members={} reason={}", client.members(), failure);
    }
    context.scope().later(client.backOff(), this::send);
  }

  /** Any thread: announces an orderly stop. If the driver is unreachable, the lease expires. */
  CompletableFuture<?> leave() {
    return client
        .driver()
        .map(driver ->
            context.wire().ask(driver, new RegistryMessage.Leave(context.process()), LEAVE_TIMEOUT))
        .orElse(CompletableFuture.completedFuture(null))
        .exceptionally(unheard -> {
          log.debug("orderly stop not announced", unheard);
          return null;
        });
  }
}
