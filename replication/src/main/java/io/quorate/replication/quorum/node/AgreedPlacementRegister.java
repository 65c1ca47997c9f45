package io.quorate.replication.quorum.node;

import io.quorate.core.AgreedValue;
import io.quorate.core.Registration;
import io.quorate.replication.quorum.PlacementRegister;
import io.quorate.replication.quorum.PlacementState;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * A placement register based on an {@link AgreedValue}: of two concurrent writes of one epoch, only
 * one succeeds.
 */
public final class AgreedPlacementRegister implements PlacementRegister {
  private final AgreedValue<byte[]> value;

  public AgreedPlacementRegister(AgreedValue<byte[]> value) {
    this.value = value;
  }

  @Override
  public CompletableFuture<Optional<PlacementState>> read() {
    return value.read().thenApply(found -> found.map(is -> decode(is.value())));
  }

  @Override
  public CompletableFuture<Boolean> compareAndSet(PlacementState next) {
    byte[] bytes = PlacementState.CODEC.encode(next);
    if (next.epoch() == 1) {
      return value.compareAndSet(0, bytes);
    }
    return value
        .read()
        .thenCompose(found ->
            found.isPresent() && decode(found.get().value()).epoch() == next.epoch() - 1
                ? value.compareAndSet(found.get().version(), bytes)
                : CompletableFuture.completedFuture(false));
  }

  @Override
  public Watch watch(Consumer<PlacementState> listener) {
    Registration watching = value.watch(bytes -> listener.accept(decode(bytes)));
    return watching::close;
  }

  private static PlacementState decode(byte[] bytes) {
    return PlacementState.CODEC.decode(bytes);
  }
}
