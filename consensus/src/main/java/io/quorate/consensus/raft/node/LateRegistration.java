package io.quorate.consensus.raft.node;

import io.quorate.core.Registration;
import io.quorate.core.callback.Scope;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;

/** A registration that is created by another thread, and may be closed before. */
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
