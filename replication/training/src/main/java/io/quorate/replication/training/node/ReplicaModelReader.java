package io.quorate.replication.training.node;

import io.quorate.core.future.FailureInspector;
import io.quorate.replication.training.core.MasterCore;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads the models for a master's listener from snapshots of its node's replica. While one model is
 * being read, only the newest one waits. Owned by the master's event loop.
 */
final class ReplicaModelReader {
  private static final Logger log = LoggerFactory.getLogger(ReplicaModelReader.class);

  private record Model(long steps, ReplicaSnapshot snapshot) {}

  private final ReplicaSession session;
  private final boolean hasListener;
  private final Consumer<MasterCore.Notice> listener;
  private Optional<Model> waiting = Optional.empty();
  private CompletableFuture<Void> idle = CompletableFuture.allOf();
  private long shownSteps = -1;

  ReplicaModelReader(
      ReplicaSession session, boolean hasListener, Consumer<MasterCore.Notice> listener) {
    this.session = session;
    this.hasListener = hasListener;
    this.listener = listener;
  }

  /** Shows the replica's present parameters, which are those after {@code steps} steps. */
  void show(long steps) {
    if (!hasListener || steps == shownSteps) {
      return;
    }
    shownSteps = steps;
    Optional<Model> skipped = waiting;
    skipped.ifPresent(old -> old.snapshot.release());
    waiting = Optional.of(new Model(steps, session.snapshot(false)));
    if (skipped.isEmpty()) {
      idle = idle.thenCompose(earlier -> read());
    }
  }

  private CompletableFuture<Void> read() {
    Model model = waiting.orElseThrow();
    waiting = Optional.empty();
    return model
        .snapshot
        .parameters(session.reader())
        .handle((parameters, failure) -> {
          model.snapshot.release();
          if (failure == null) {
            listener.accept(new MasterCore.Modelled(model.steps, parameters));
          } else {
            log.warn(
                "model not read for the listener step={} reason={}",
                model.steps,
                FailureInspector.text(FailureInspector.cause(failure)));
          }
          return null;
        });
  }

  /** Completes when the models so far have been passed to the listener. */
  CompletableFuture<Void> idle() {
    return idle;
  }
}
