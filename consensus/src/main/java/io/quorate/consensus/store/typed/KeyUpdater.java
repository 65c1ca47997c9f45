package io.quorate.consensus.store.typed;

import io.quorate.consensus.store.Versioned;
import io.quorate.consensus.store.access.CallingThread;
import io.quorate.consensus.store.access.StoreService;
import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SequencedSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.random.RandomGenerator;

/**
 * Repeats the attempts of updates until they meet no conflict. The waiting updates of one key in
 * this process share an {@link UpdateAttempt}. Thread-safe; the state is owned by the scope.
 *
 * <p>A process takes {@linkplain UpdateTurn turns} for a key that it has recently tried to update.
 * A conflict alone would not do as the sign of contention, since the fastest process meets none.
 *
 * <p>The time limit of an update never interrupts an attempt. An attempt takes the oldest updates,
 * so behind a backlog, every attempt has one whose time is about to end.
 */
public final class KeyUpdater {
  private static final long TIMEOUT_SECONDS = 30;
  private static final int MAX_COMBINED = 1_024;

  /** The pause after a conflict is random, and lasts for up to this many attempts. */
  private static final int MAX_PAUSE_ATTEMPTS = 4;

  private static final long MAX_PAUSE_NANOS = 1_000_000_000;

  private static final int MAX_RECENT_KEYS = 1_024;

  /** Keys that are updated again within this time take turns. It is no timeout of a request. */
  private static final long RECENT_NANOS = 10_000_000_000L;

  private final Environment environment;
  private final Scope scope;
  private final RandomGenerator random;

  /** The keys with open updates or a running attempt, by their identity. */
  private final Map<Object, Line> lines = new LinkedHashMap<>();

  /** The keys whose lines have ended last. Cleared {@link #RECENT_NANOS} after its first entry. */
  private final SequencedSet<Object> recent = new LinkedHashSet<>();

  private final AttemptLimiter limiter = new AttemptLimiter();

  /** The result of an update's function, and its stored form, which must not change afterwards. */
  public record Change<V>(V value, byte[] encoded) {}

  private KeyUpdater(Environment environment) {
    this.environment = environment;
    this.scope = new Scope(environment.eventLoop(StoreService.LOOP), environment.clock(), "update");
    this.random = environment.random("updates");
  }

  public static KeyUpdater of(Environment environment) {
    return environment.shared(KeyUpdater.class, () -> new KeyUpdater(environment));
  }

  /**
   * Runs an update, and returns the future for its caller. No attempt begins once that is done.
   *
   * @param change gets a copy of the present value, on a callback thread
   */
  public <V> CompletableFuture<Versioned<V>> run(
      UpdatedKey key, Function<Optional<byte[]>, Change<V>> change) {
    PendingUpdate<V> update = new PendingUpdate<>(environment, key, change);
    CallingThread thread = CallingThread.current();
    CompletableFuture<Void> queued = new CompletableFuture<>();
    update.ended.whenComplete((done, never) -> queued.complete(null));
    CompletableFuture<?> mayBegin =
        UpdateOrder.of(environment)
            .update(key.identity(), queued, update.ended)
            .thenCompose(turn -> key.earlierWrites(thread));
    EventLoop.Timer limit =
        scope.later(TimeUnit.SECONDS.toNanos(TIMEOUT_SECONDS), () -> expire(update));
    update.ended.whenComplete((done, never) -> limit.cancel());
    scope.then(
        mayBegin,
        (turn, failure) -> {
          if (failure != null) {
            update.fail(failure);
          } else if (!update.ended.isDone()) {
            lines.computeIfAbsent(key.identity(), Line::new).add(update);
            queued.complete(null);
          }
        });
    return update.reply;
  }

  private static void expire(PendingUpdate<?> update) {
    update.isOverdue = true;
    if (!update.isInAttempt) {
      update.fail(
          new RefusedException(
              "other writes came first, or the store was unavailable, for "
                  + TIMEOUT_SECONDS
                  + " seconds"));
    }
  }

  private static void leaveAttempt(PendingUpdate<?> update) {
    update.isInAttempt = false;
    if (update.isOverdue && !update.ended.isDone()) {
      expire(update);
    }
  }

  private void remember(Object identity) {
    if (recent.isEmpty()) {
      scope.schedule(RECENT_NANOS, recent::clear);
    }
    recent.addLast(identity);
    if (recent.size() > MAX_RECENT_KEYS) {
      recent.removeFirst();
    }
  }

  /** The open updates of one key, in the order of their calls. */
  private final class Line {
    private final Object identity;
    private final SequencedSet<PendingUpdate<?>> open = new LinkedHashSet<>();

    /** True from the request for a turn until the end of the pause after the attempt. */
    private boolean isBusy;

    private boolean takesTurns;

    Line(Object identity) {
      this.identity = identity;
      this.takesTurns = recent.contains(identity);
    }

    void add(PendingUpdate<?> update) {
      open.add(update);
      update.ended.whenComplete((done, never) -> open.remove(update));
      advance();
    }

    void advance() {
      if (isBusy) {
        return;
      }
      if (open.isEmpty()) {
        lines.remove(identity, this);
        remember(identity);
      } else {
        isBusy = true;
        limiter.enter(open.getFirst().key.group(), this::askForTurn);
      }
    }

    private void askForTurn(Registration place) {
      if (open.isEmpty() || !takesTurns) {
        takesTurns = true;
        scope.execute(() -> begin(place, () -> {}));
        return;
      }
      // Without a turn, the read reports the reason.
      scope.then(
          FutureCombinators.begun(open.getFirst().key::turn),
          (turn, failure) -> begin(place, failure == null ? turn : () -> {}));
    }

    private void begin(Registration place, Registration turn) {
      List<PendingUpdate<?>> batch = nextBatch();
      if (batch.isEmpty()) {
        turn.close();
        place.close();
        resume();
        return;
      }
      long beganNanos = scope.nowNanos();
      batch.forEach(update -> update.isInAttempt = true);
      scope.then(
          new UpdateAttempt(scope, batch, place::close).run(),
          (hasLost, never) -> {
            turn.close();
            place.close();
            batch.forEach(KeyUpdater::leaveAttempt);
            if (hasLost) {
              long limitNanos =
                  Math.min(MAX_PAUSE_NANOS, MAX_PAUSE_ATTEMPTS * (scope.nowNanos() - beganNanos));
              scope.schedule(random.nextLong(limitNanos + 1), this::resume);
            } else {
              resume();
            }
          });
    }

    private void resume() {
      isBusy = false;
      advance();
    }

    /** The first updates whose callers still wait. */
    private List<PendingUpdate<?>> nextBatch() {
      List<PendingUpdate<?>> batch = new ArrayList<>();
      for (PendingUpdate<?> update : open.stream().limit(MAX_COMBINED).toList()) {
        if (update.reply.isDone()) {
          update.fail(new RefusedException("the caller no longer waits for the update"));
        } else if (!batch.isEmpty() && batch.getFirst().mustRunAlone) {
          break;
        } else {
          batch.add(update);
        }
      }
      return batch;
    }
  }
}
