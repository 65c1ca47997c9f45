package io.quorate.core.callback;

import io.quorate.core.Registration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The components that belong to one environment: its singletons, and the components to close before
 * the environment closes. Thread-safe.
 */
public final class OwnedComponents {
  private static final Logger log = LoggerFactory.getLogger(OwnedComponents.class);

  /** Only looked up, never iterated. */
  private final Map<Class<?>, Object> shared = new ConcurrentHashMap<>();

  private final Deque<Hook> hooks = new ArrayDeque<>();
  private boolean closed;

  /**
   * A component that is being closed.
   *
   * @param component the class that registered it, for messages
   */
  public record Ending(String component, CompletableFuture<?> ended) {}

  private final class Hook implements Registration {
    private final Supplier<? extends CompletionStage<?>> ending;

    private Hook(Supplier<? extends CompletionStage<?>> ending) {
      this.ending = ending;
    }

    @Override
    public void close() {
      synchronized (OwnedComponents.this) {
        hooks.remove(this);
      }
    }

    private String component() {
      return ending.getClass().getName().replaceFirst("\\$\\$Lambda.*", "");
    }

    private CompletableFuture<?> run() {
      try {
        CompletionStage<?> ended = ending.get();
        return ended == null
            ? CompletableFuture.completedFuture(null)
            : ended.toCompletableFuture();
      } catch (Throwable e) {
        // A failure of this component: the other components are closed all the same.
        log.error("component failed to close component={}", component(), e);
        return CompletableFuture.completedFuture(null);
      }
    }
  }

  /**
   * Returns the single {@code T} of the environment; the first call creates it with {@code maker}.
   */
  public <T> T shared(Class<T> type, Supplier<? extends T> maker) {
    Object known = shared.get(Objects.requireNonNull(type, "type"));
    return type.cast(known == null ? made(type, maker) : known);
  }

  private synchronized Object made(Class<?> type, Supplier<?> maker) {
    Object known = shared.get(type);
    if (known == null) {
      known = Objects.requireNonNull(maker.get(), "what maker returns");
      shared.put(type, known);
    }
    return known;
  }

  /** Calls {@code ending} when the environment is closed; at once if it is closed already. */
  public Registration onClose(Supplier<? extends CompletionStage<?>> ending) {
    Hook hook = new Hook(Objects.requireNonNull(ending, "ending"));
    synchronized (this) {
      if (!closed) {
        hooks.push(hook);
        return hook;
      }
    }
    hook.run()
        .whenComplete(
            (nothing, failure) -> {
              if (failure != null) {
                log.warn("component registered after close failed to close", failure);
              }
            });
    return hook;
  }

  public synchronized boolean isEmpty() {
    return hooks.isEmpty();
  }

  /** Returns whether all components are closed. Later additions are closed at once. */
  public synchronized boolean isDone() {
    closed = hooks.isEmpty();
    return closed;
  }

  /** Begins to close the newest open component; empty if none is open. */
  public Optional<Ending> endNewest() {
    Hook newest;
    synchronized (this) {
      newest = hooks.poll();
    }
    return newest == null
        ? Optional.empty()
        : Optional.of(new Ending(newest.component(), newest.run()));
  }
}
