package io.quorate.core.lifecycle;

import io.quorate.core.Registration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;

/** A registration that another thread creates, and that may be closed before it exists. */
public final class LateRegistration implements Registration {
  private static final Registration CLOSED = () -> {};

  private final AtomicReference<Registration> made = new AtomicReference<>();

  private LateRegistration() {}

  /** Runs {@code making} on {@code owner}; does nothing if that has ended. */
  public static Registration on(Scope owner, Supplier<Registration> making) {
    LateRegistration late = new LateRegistration();
    if (!owner.offer(() -> late.make(making))) {
      late.close();
    }
    return late;
  }

  /** Runs {@code making} on the thread that completes {@code input}. */
  public static <T> Registration after(
      CompletableFuture<T> input, Function<T, Registration> making, Consumer<Throwable> failed) {
    LateRegistration late = new LateRegistration();
    input
        .thenAccept(value -> late.make(() -> making.apply(value)))
        .exceptionally(failure -> {
          failed.accept(failure);
          return null;
        });
    return late;
  }

  private void make(Supplier<Registration> making) {
    if (made.get() == null) {
      Registration registration = making.get();
      if (!made.compareAndSet(null, registration)) {
        registration.close();
      }
    }
  }

  @Override
  public void close() {
    Registration registration = made.getAndSet(CLOSED);
    if (registration != null) {
      registration.close();
    }
  }
}
