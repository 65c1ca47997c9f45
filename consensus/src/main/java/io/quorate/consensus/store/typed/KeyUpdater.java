package io.quorate.consensus.store.typed;

import io.quorate.consensus.store.Versioned;
import io.quorate.consensus.store.access.CallingThread;
import io.quorate.consensus.store.access.StoreService;
import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.IndeterminateException;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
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
 */
public final class KeyUpdater {
  private static final long TIMEOUT_SECONDS = 30;
  private static final int MAX_COMBINED = 1_024;

  /** Further keys wait here, so that a burst of updates does not overload the leader. */
  private static final int MAX_ATTEMPTS = 2_048;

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

  /** The lines that wait for one of the running attempts to end. */
  private final Queue<Line> waiting = new ArrayDeque<>();

  /** The lines that wait for a turn or run an attempt. At most {@link #MAX_ATTEMPTS}. */
  private int attempts;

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

  private void expire(PendingUpdate<?> update) {
    String time = TIMEOUT_SECONDS + " seconds";
    update.fail(
        update.isWriting
            ? new IndeterminateException("the update was not confirmed within " + time)
            : new RefusedException(
                "other writes of the key came first, or a function has blocked, for " + time));
    Line line = lines.get(update.key.identity());
    if (line != null) {
      line.attempt.ifPresent(running -> running.withdraw(update));
      line.advance();
    }
  }

  private void admit() {
    while (attempts < MAX_ATTEMPTS && !waiting.isEmpty()) {
      waiting.remove().askForTurn();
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
    private Optional<UpdateAttempt> attempt = Optional.empty();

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
      } else if (!open.getFirst().isRunning) {
        isBusy = true;
        waiting.add(this);
        admit();
      }
    }

    void askForTurn() {
      if (open.isEmpty()) {
        resume();
        return;
      }
      attempts++;
      if (!takesTurns) {
        takesTurns = true;
        scope.execute(() -> begin(() -> {}));
        return;
      }
      // Without a turn, the read reports the reason.
      scope.then(
          FutureCombinators.begun(open.getFirst().key::turn),
          (turn, failure) -> begin(failure == null ? turn : () -> {}));
    }

    private void end(Registration turn) {
      turn.close();
      attempts--;
      admit();
    }

    private void begin(Registration turn) {
      List<PendingUpdate<?>> batch = nextBatch();
      if (batch.isEmpty()) {
        end(turn);
        resume();
        return;
      }
      long beganNanos = scope.nowNanos();
      attempt = Optional.of(new UpdateAttempt(scope, batch, this::advance));
      scope.then(
          attempt.get().run(),
          (hasLost, never) -> {
            attempt = Optional.empty();
            end(turn);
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

    /** The first updates, up to one whose function is still running for an earlier attempt. */
    private List<PendingUpdate<?>> nextBatch() {
      List<PendingUpdate<?>> batch = new ArrayList<>();
      for (PendingUpdate<?> update : open.stream().limit(MAX_COMBINED).toList()) {
        if (update.reply.isDone()) {
          update.fail(new RefusedException("the caller no longer waits for the update"));
        } else if (update.isRunning || (!batch.isEmpty() && batch.getFirst().mustRunAlone)) {
          break;
        } else {
          batch.add(update);
        }
      }
      return batch;
    }
  }
}
