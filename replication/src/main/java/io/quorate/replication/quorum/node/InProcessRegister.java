package io.quorate.replication.quorum.node;

import io.quorate.replication.quorum.PlacementRegister;
import io.quorate.replication.quorum.PlacementState;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A register in memory. Safe for use by many threads. */
public final class InProcessRegister implements PlacementRegister {
  private static final Logger log = LoggerFactory.getLogger(InProcessRegister.class);

  private final AtomicReference<PlacementState> newest = new AtomicReference<>();
  private final List<Consumer<PlacementState>> listeners = new CopyOnWriteArrayList<>();

  @Override
  public CompletableFuture<Optional<PlacementState>> read() {
    return CompletableFuture.completedFuture(Optional.ofNullable(newest.get()));
  }

  @Override
  public CompletableFuture<Boolean> compareAndSet(PlacementState next) {
    PlacementState before = newest.get();
    long epoch = before == null ? 0 : before.epoch();
    boolean put = epoch == next.epoch() - 1 && newest.compareAndSet(before, next);
    if (put) {
      listeners.forEach(listener -> tell(listener, next));
    }
    return CompletableFuture.completedFuture(put);
  }

  private static void tell(Consumer<PlacementState> listener, PlacementState next) {
    try {
      listener.accept(next);
    } catch (RuntimeException | Error e) {
      // The state was put, and the other listeners are told of it all the same.
      log.error("listener failed kind=placement listener={}", listener, e);
    }
  }

  @Override
  public Watch watch(Consumer<PlacementState> listener) {
    listeners.add(listener);
    return () -> listeners.remove(listener);
  }
}
