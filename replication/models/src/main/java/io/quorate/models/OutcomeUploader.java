package io.quorate.models;

import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import io.quorate.models.core.TrialId;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.BiFunction;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Moves the sums of a replica's trials into the cluster's store. Each trial has one upload at a
 * time, which is repeated until it is stored; its number keeps it from counting twice. Owned by the
 * scope, unless stated otherwise.
 *
 * <p>The judge needs the answers of all replicas, even if only some replicas receive outcomes. A
 * replica with answers alone therefore asks in each round whether the trial has outcomes.
 */
final class OutcomeUploader {
  private static final Logger log = LoggerFactory.getLogger(ModelRegistry.class);

  /** The steps of a release last seconds, so a young trial uploads in each round. */
  private static final long YOUNG_NANOS = 60_000_000_000L;

  private static final long PAUSE_NANOS = 4_000_000_000L;

  /** The longest wait of a closing replica, which covers the election of another driver. */
  private static final long CLOSE_NANOS = 8_000_000_000L;

  private static final long RETRY_NANOS = 250_000_000L;

  private final RegistryContext context;
  private final Scope scope;
  private final Function<RegistryMessage.Outcomes, CompletableFuture<?>> store;
  private final BiFunction<String, TrialId, CompletableFuture<Boolean>> hasOutcomes;
  private final List<Sender> senders = new CopyOnWriteArrayList<>();
  private final CompletableFuture<Void> ended = new CompletableFuture<>();
  private long opened;
  private volatile boolean isClosing;

  OutcomeUploader(
      RegistryContext context,
      Function<RegistryMessage.Outcomes, CompletableFuture<?>> store,
      BiFunction<String, TrialId, CompletableFuture<Boolean>> hasOutcomes) {
    this.context = context;
    this.scope = context.scope();
    this.store = store;
    this.hasOutcomes = hasOutcomes;
  }

  void follow(OutcomeRecorder recorder) {
    senders.add(new Sender(recorder));
    if (isClosing) {
      recorder.close();
    }
  }

  /** Uploads the last sums of a trial that has ended. */
  void finish(OutcomeRecorder recorder) {
    recorder.close();
    for (Sender sender : senders) {
      if (sender.recorder == recorder) {
        sender.isFinished = true;
        sender.send();
      }
    }
  }

  /** Call this once a second. */
  void tick() {
    long nowNanos = scope.nowNanos();
    for (Sender sender : senders) {
      if (sender.isFinished
          || nowNanos - sender.beganNanos < YOUNG_NANOS
          || nowNanos - sender.sentNanos >= PAUSE_NANOS) {
        sender.send();
      }
    }
  }

  /** Any thread: refuses further outcomes, and completes once the counted ones are stored. */
  CompletableFuture<Void> close() {
    isClosing = true;
    senders.forEach(sender -> sender.recorder.close());
    if (senders.stream().noneMatch(Sender::hasUnstoredOutcomes)) {
      return CompletableFuture.allOf();
    }
    scope.finishAfter(CLOSE_NANOS, () -> ended.complete(null));
    return scope
        .call(() -> {
          senders.forEach(sender -> finish(sender.recorder));
          return ended;
        })
        .handle((_, failure) -> {
          senders.stream()
              .filter(Sender::hasUnstoredOutcomes)
              .forEach(sender ->
                  log.warn("last outcomes not stored name={}", sender.recorder.name, failure));
          return null;
        });
  }

  private final class Sender {
    final OutcomeRecorder recorder;
    final long id = context.process() + opened++;
    final long beganNanos = scope.nowNanos();
    long sentNanos = beganNanos;
    long sequence;
    boolean isSending;
    boolean isAsking;
    boolean isFinished;

    /** The upload that is not known to be stored. Written under the lock of this sender. */
    Optional<RegistryMessage.Outcomes> unconfirmed = Optional.empty();

    Sender(OutcomeRecorder recorder) {
      this.recorder = recorder;
    }

    synchronized boolean hasUnstoredOutcomes() {
      return unconfirmed.isPresent() || recorder.hasUnsentSums();
    }

    private synchronized Optional<RegistryMessage.Outcomes> next() {
      if (unconfirmed.isEmpty()) {
        long wallSeconds = Math.max(0, context.environment().clock().wallMillis() / 1_000);
        unconfirmed =
            recorder
                .take()
                .map(tally ->
                    new RegistryMessage.Outcomes(
                        recorder.name, recorder.id, id, ++sequence, wallSeconds, tally));
      }
      return unconfirmed;
    }

    private synchronized void confirm() {
      unconfirmed = Optional.empty();
    }

    void send() {
      if (isSending) {
        return;
      }
      Optional<RegistryMessage.Outcomes> upload = next();
      if (upload.isPresent()) {
        isSending = true;
        sentNanos = scope.nowNanos();
        scope.then(
            FutureCombinators.begun(() -> store.apply(upload.get()).thenRun(() -> {})),
            (_, failure) -> sent(failure));
      } else if (isFinished) {
        senders.remove(this);
        if (isClosing && senders.stream().noneMatch(Sender::hasUnstoredOutcomes)) {
          ended.complete(null);
        }
      } else if (!isAsking && recorder.holdsAnswers()) {
        askForOutcomes();
      }
    }

    /** After a failure, the next round asks again. */
    private void askForOutcomes() {
      isAsking = true;
      sentNanos = scope.nowNanos();
      scope.then(
          FutureCombinators.begun(() -> hasOutcomes.apply(recorder.name, recorder.id)),
          (exists, failure) -> {
            isAsking = false;
            if (failure == null && exists) {
              recorder.releaseAnswers();
              send();
            }
          });
    }

    private void sent(Throwable failure) {
      isSending = false;
      if (failure == null) {
        confirm();
      } else {
        log.debug(
            "outcomes not stored, will retry name={} reason={}",
            recorder.name,
            FailureInspector.reason(failure));
      }
      if (isClosing) {
        scope.later(failure == null ? 0 : RETRY_NANOS, this::send);
      }
    }
  }
}
