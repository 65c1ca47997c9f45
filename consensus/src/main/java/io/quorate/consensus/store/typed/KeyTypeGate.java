package io.quorate.consensus.store.typed;

import io.quorate.consensus.raft.Read;
import io.quorate.core.Environment;
import io.quorate.core.IndeterminateException;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.Codec;
import io.quorate.core.codec.evolution.KeyTypeCheck;
import io.quorate.core.future.FutureCombinators;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Withholds the results of a store's first calls until a {@link KeyTypeCheck} has passed. The calls
 * begin at once, so they keep their order. Thread-safe.
 */
public final class KeyTypeGate {
  private static final Logger log = LoggerFactory.getLogger(KeyTypeGate.class);

  private final Environment environment;
  private final Codec<?> keys;
  private final Function<Read, CompletableFuture<List<byte[]>>> sample;

  /** The last checks of the present and of a local state. Guarded by this. */
  private CompletableFuture<Optional<String>> current;

  private CompletableFuture<Optional<String>> local;
  private volatile boolean open;

  /** The last objection; checked again by each call, since the keys may have been deleted. */
  private volatile Optional<String> objection = Optional.empty();

  /**
   * Creates a gate.
   *
   * @param sample reads some stored keys in a given mode
   */
  public KeyTypeGate(
      Environment environment,
      Codec<?> keys,
      Function<Read, CompletableFuture<List<byte[]>>> sample) {
    this.environment = environment;
    this.keys = keys;
    this.sample = sample;
    this.open = !KeyTypeCheck.appliesTo(keys);
  }

  /** Returns whether calls need not {@link #pass}. */
  public boolean isOpen() {
    return open;
  }

  /** Begins a write. */
  public <T> CompletableFuture<T> pass(Supplier<CompletableFuture<T>> write) {
    return pass(Read.LINEARIZABLE, write, IndeterminateException::new);
  }

  /** Begins a read. A weak read waits for no majority. */
  public <T> CompletableFuture<T> pass(Read mode, Supplier<CompletableFuture<T>> read) {
    return pass(mode, read, RefusedException::new);
  }

  private <T> CompletableFuture<T> pass(
      Read mode, Supplier<CompletableFuture<T>> call, Function<String, RuntimeException> failure) {
    Optional<String> known = objection;
    CompletableFuture<Optional<String>> verdict = verdict(mode);
    if (known.isPresent()) {
      return CompletableFuture.failedFuture(new RefusedException(known.get()));
    }
    return call.get()
        .thenCompose(result ->
            orSecondVerdict(verdict, mode)
                .thenApply(found -> {
                  if (found.isPresent()) {
                    throw failure.apply(found.get());
                  }
                  return result;
                }));
  }

  /**
   * A check may time out just before a call succeeds, so it is repeated once. If it still cannot
   * read, it has no objection, and the next call checks again.
   */
  private CompletableFuture<Optional<String>> orSecondVerdict(
      CompletableFuture<Optional<String>> first, Read mode) {
    return first
        .exceptionallyCompose(unread -> verdict(mode))
        .exceptionally(unread -> {
          log.debug("key type not checked codec={}", keys, unread);
          return Optional.empty();
        });
  }

  private synchronized CompletableFuture<Optional<String>> verdict(Read mode) {
    if (current == null || current.isDone()) {
      current = check(Read.LINEARIZABLE);
    }
    if (mode.equals(Read.LINEARIZABLE)) {
      return current;
    }
    if (local == null || local.isDone()) {
      local = check(Read.LOCAL);
    }
    return local;
  }

  private CompletableFuture<Optional<String>> check(Read mode) {
    return FutureCombinators.begun(() -> sample.apply(mode))
        .thenApplyAsync(
            stored -> {
              Optional<String> found = KeyTypeCheck.objection(keys, stored);
              if (mode.equals(Read.LINEARIZABLE) || !stored.isEmpty()) {
                objection = found;
                open = found.isEmpty();
              }
              return found;
            },
            environment.callbackExecutor());
  }
}
