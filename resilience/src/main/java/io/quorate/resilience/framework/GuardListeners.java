package io.quorate.resilience.framework;

import io.quorate.resilience.Guard;
import io.quorate.resilience.Listener;
import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandleProxies;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.MethodType;
import java.util.Objects;
import java.util.function.BiConsumer;

/** Adds a container's listeners to guards that the application has built, for their lifetime. */
public final class GuardListeners {
  private static final BiConsumer<Guard, Listener> ADD = packagePrivateAdd();

  private GuardListeners() {}

  /**
   * Sends the further events of {@code guard}, of its breaker and of the guards that it is around
   * to {@code listener} too. A listener that is added twice gets each event once.
   */
  public static void add(Guard guard, Listener listener) {
    ADD.accept(guard, Objects.requireNonNull(listener, "listener"));
  }

  @SuppressWarnings("unchecked") // The handle takes these two types.
  private static BiConsumer<Guard, Listener> packagePrivateAdd() {
    try {
      MethodHandle add =
          MethodHandles.privateLookupIn(Guard.class, MethodHandles.lookup())
              .findVirtual(
                  Guard.class, "addListener", MethodType.methodType(void.class, Listener.class));
      return MethodHandleProxies.asInterfaceInstance(BiConsumer.class, add);
    } catch (ReflectiveOperationException e) {
      throw new ExceptionInInitializerError(e);
    }
  }
}
