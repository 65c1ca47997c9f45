package io.quorate.replication.quorum.node;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.IndeterminateException;
import io.quorate.core.lifecycle.Scope;
import io.quorate.replication.quorum.PlacementRegister;
import io.quorate.replication.quorum.PlacementState;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Protects the node from a user's register that may block, throw, return null or never answer.
 * Calls the register outside the event loop, and completes every future on the loop within ten
 * seconds.
 */
final class GuardedPlacementRegister implements PlacementRegister {
  private static final Logger log = LoggerFactory.getLogger(GuardedPlacementRegister.class);
  private static final long LIMIT_NANOS = 10_000_000_000L;

  private final Environment environment;
  private final Scope scope;
  private final PlacementRegister users;

  GuardedPlacementRegister(Environment environment, EventLoop loop, PlacementRegister users) {
    this.environment = environment;
    this.scope = new Scope(loop, environment.clock(), "the placement register");
    this.users = users;
  }

  @Override
  public CompletableFuture<Optional<PlacementState>> read() {
    return call("read", users::read);
  }

  @Override
  public CompletableFuture<Boolean> compareAndSet(PlacementState next) {
    return call("compareAndSet", () -> users.compareAndSet(next));
  }

  private <T> CompletableFuture<T> call(String what, Callable<CompletableFuture<T>> code) {
    CompletableFuture<T> result = new CompletableFuture<>();
    EventLoop.Timer limit =
        scope.schedule(
            LIMIT_NANOS,
            () ->
                result.completeExceptionally(
                    new IndeterminateException(
                        "the placement register has not answered " + what + " in 10 s")));
    CompletableFuture<CompletableFuture<T>> called =
        scope.blocking(environment.callbackExecutor(), code);
    CompletableFuture<T> answer = called.thenCompose(its -> its);
    scope.then(
        answer,
        (value, failure) -> {
          limit.cancel();
          if (failure != null) {
            result.completeExceptionally(failure);
          } else if (value == null) {
            result.completeExceptionally(
                new NullPointerException("the register's " + what + " returned null"));
          } else {
            result.complete(value);
          }
        });
    return result;
  }

  /** Without notifications, the register is still read every five minutes. */
  @Override
  public Watch watch(Consumer<PlacementState> listener) {
    CompletableFuture<Watch> watch =
        scope.blocking(environment.callbackExecutor(), () -> users.watch(listener));
    watch.whenComplete((its, failure) -> {
      if (failure != null) {
        log.warn("placement register cannot be watched", failure);
      }
    });
    return () ->
        watch.thenAcceptAsync(
            its -> {
              if (its != null) {
                its.close();
              }
            },
            environment.callbackExecutor());
  }
}
