package io.quorate.consensus.store.typed;

import io.quorate.consensus.raft.Read;
import io.quorate.consensus.store.access.StoreAccess;
import io.quorate.consensus.store.state.ScanRange;
import io.quorate.consensus.store.state.StoreMachine;
import io.quorate.core.Environment;
import io.quorate.core.RefusedException;
import io.quorate.core.callback.CallbackRoutes;
import io.quorate.core.codec.Codec;
import io.quorate.core.codec.evolution.KeyTypeCheck;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * Holds the first calls of a store back until a {@link KeyTypeCheck} has passed, and then begins
 * them in their order. Thread-safe.
 */
public final class KeyTypeGate {
  private static final int MAX_WAITING = 1 << 16;
  private static final int PAGE_KEYS = 1_000;
  private static final KeyTypeGate OPEN = new KeyTypeGate(Codec.BYTES);

  private final Codec<?> keys;

  /** The calls, which take the failure of the check, or null. Guards {@link #checking}. */
  private final Queue<Consumer<Throwable>> waiting = new ArrayDeque<>();

  private boolean checking;
  private volatile boolean open;

  /** The recently used gates of a node, since an application may create a view for each call. */
  private static final class Recent extends LinkedHashMap<Object, KeyTypeGate> {
    private static final long serialVersionUID = 1;
    private static final int MAX_GATES = 1_000;

    Recent() {
      super(16, 0.75f, true);
    }

    @Override
    protected boolean removeEldestEntry(Map.Entry<Object, KeyTypeGate> eldest) {
      return size() > MAX_GATES;
    }
  }

  public KeyTypeGate(Codec<?> keys) {
    this.keys = keys;
    this.open = !KeyTypeCheck.appliesTo(keys);
  }

  /** Returns the gate that all handles of a strong store with this key type share. */
  public static KeyTypeGate of(StoreAccess access, Codec<?> keys) {
    if (!KeyTypeCheck.appliesTo(keys)) {
      return OPEN;
    }
    Recent recent = access.environment().shared(Recent.class, Recent::new);
    synchronized (recent) {
      return recent.computeIfAbsent(
          List.of(access.identityOf(StoreMachine.lowest()), keys.toString()),
          first -> new KeyTypeGate(keys));
    }
  }

  /** Returns whether calls may begin without {@link #pass}. */
  public boolean isOpen() {
    return open;
  }

  /** As the other method, for a strong store whose keys are read in {@code mode}. */
  public <T> CompletableFuture<T> pass(
      StoreAccess access, Read mode, Supplier<CompletableFuture<T>> call) {
    return pass(
        check -> examine(access, mode, check, StoreMachine.lowest(), 1),
        mode.equals(Read.LINEARIZABLE),
        call);
  }

  /**
   * Begins {@code call} once the check has passed, or refuses it.
   *
   * @param reader passes the stored keys to a check, outside the event loops
   * @param isCurrent whether a store is empty if the reader finds no key
   */
  public <T> CompletableFuture<T> pass(
      Function<KeyTypeCheck, CompletableFuture<?>> reader,
      boolean isCurrent,
      Supplier<CompletableFuture<T>> call) {
    CompletableFuture<T> result = new CompletableFuture<>();
    Consumer<Throwable> begin =
        failure ->
            FutureCombinators.pipe(
                failure == null
                    ? FutureCombinators.begun(call)
                    : CompletableFuture.failedFuture(refusal(failure)),
                result);
    synchronized (waiting) {
      if (waiting.size() == MAX_WAITING) {
        return CompletableFuture.failedFuture(
            new RefusedException(MAX_WAITING + " calls wait for the store's first answer"));
      }
      waiting.add(begin);
      if (checking) {
        return result;
      }
      checking = true;
    }
    KeyTypeCheck check = new KeyTypeCheck(keys);
    CompletableFuture.completedFuture(check)
        .thenCompose(first -> reader.apply(first).thenRun(first::requireUnchanged))
        .whenComplete((done, failure) -> release(failure, isCurrent || check.hasSeenKeys()));
    return result;
  }

  private static Throwable refusal(Throwable failure) {
    Throwable cause = FailureInspector.cause(failure);
    return cause instanceof RefusedException
        ? cause
        : new RefusedException("no key was read: " + FailureInspector.reason(cause), cause);
  }

  private void release(Throwable failure, boolean isFinal) {
    while (true) {
      Consumer<Throwable> next;
      synchronized (waiting) {
        next = waiting.poll();
        if (next == null) {
          checking = false;
          open |= failure == null && isFinal;
          return;
        }
      }
      next.accept(failure);
    }
  }

  private static CompletableFuture<Void> examine(
      StoreAccess access, Read mode, KeyTypeCheck check, byte[] from, int limit) {
    Environment environment = access.environment();
    return access
        .scan(new ScanRange(from, null, limit, true), mode, StoreAccess.Stretch::found)
        .thenComposeAsync(
            page -> {
              page.forEach(item -> check.examine(item.key()));
              if (page.isEmpty() || !check.needsMore()) {
                return CompletableFuture.completedFuture(null);
              }
              byte[] last = page.get(page.size() - 1).key();
              return examine(access, mode, check, Arrays.copyOf(last, last.length + 1), PAGE_KEYS);
            },
            CallbackRoutes.of(environment).extensions());
  }
}
