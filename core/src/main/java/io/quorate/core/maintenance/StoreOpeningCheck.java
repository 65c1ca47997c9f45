package io.quorate.core.maintenance;

import io.quorate.core.Environment;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.catalog.Spec;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;

/**
 * Lets a framework refuse a store whose data the cluster has in another form, so that the store
 * does not open empty or apart from its other replicas. Thread-safe.
 */
public interface StoreOpeningCheck {
  /** Throws {@link IllegalStateException} if this node's files rule out the strong store. */
  void requireStrong(String name);

  /** The reason to refuse the strong store. Is called on a member, and again after a failure. */
  CompletableFuture<Optional<String>> refusalOfStrong(String name);

  /** As {@link #refusalOfStrong}, for a component that is about to enter the catalog. */
  CompletableFuture<Optional<String>> refusalOf(ComponentId id, Spec spec);

  /** Applies this check to the stores that are opened on {@code environment} from now on. */
  default void install(Environment environment) {
    slot(environment).set(this);
  }

  /** The installed check. */
  static Optional<StoreOpeningCheck> of(Environment environment) {
    return Optional.ofNullable(slot(environment).get());
  }

  private static AtomicReference<StoreOpeningCheck> slot(Environment environment) {
    record Slot(AtomicReference<StoreOpeningCheck> check) {}
    return environment.shared(Slot.class, () -> new Slot(new AtomicReference<>())).check();
  }
}
