package io.quorate.examples.node;

import io.quorate.consensus.raft.Read;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.Versioned;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongFunction;

/** {@code /strong}: linearizable, by Raft. */
final class StrongStore implements KeyValueStore {
  private static final String STALE = "stale";
  private static final int MAX_CONDITIONAL_ATTEMPTS = 16;

  private final ConsistentStore<String, byte[]> store;

  StrongStore(ConsistentStore<String, byte[]> store) {
    this.store = store;
  }

  @Override
  public Set<String> readConsistencies() {
    return Set.of("", STALE);
  }

  @Override
  public Set<String> writeConsistencies() {
    return Set.of("");
  }

  @Override
  public boolean takesConditions() {
    return true;
  }

  @Override
  public CompletableFuture<Answer> get(String key, String consistency) {
    Read read = consistency.equals(STALE) ? Read.LOCAL : Read.LINEARIZABLE;
    return store.get(key, read).thenApply(StrongStore::value);
  }

  @Override
  public CompletableFuture<Answer> put(
      String key, byte[] value, Condition condition, String consistency) {
    LongFunction<CompletableFuture<Optional<Long>>> replace =
        version -> store.compareAndSet(key, version, value);
    return switch (condition) {
      case Condition.None() -> store.put(key, value).thenApply(StrongStore::written);
      case Condition.VersionIs is -> ifVersion(is, replace);
      case Condition.Exists() -> ifExists(key, replace, MAX_CONDITIONAL_ATTEMPTS);
      case Condition.IsAbsent() ->
          store.putIfAbsent(key, value).thenApply(StrongStore::conditional);
    };
  }

  @Override
  public CompletableFuture<Answer> delete(String key, Condition condition, String consistency) {
    LongFunction<CompletableFuture<Optional<Long>>> delete = version -> store.delete(key, version);
    return switch (condition) {
      case Condition.None() ->
          store.delete(key)
              .thenApply(
                  version -> version.map(StrongStore::written).orElseGet(Answer.Absent::new));
      case Condition.VersionIs is -> ifVersion(is, delete);
      case Condition.Exists() -> ifExists(key, delete, MAX_CONDITIONAL_ATTEMPTS);
      case Condition.IsAbsent() ->
          throw new IllegalArgumentException("condition of a delete must not be " + condition);
    };
  }

  private static CompletableFuture<Answer> ifVersion(
      Condition.VersionIs condition, LongFunction<CompletableFuture<Optional<Long>>> write) {
    OptionalLong version = version(condition);
    return version.isEmpty()
        ? done(new Answer.ConditionFailed())
        : write.apply(version.getAsLong()).thenApply(StrongStore::conditional);
  }

  /** Writes on the version that the key has, whichever that is, and again if it just changed. */
  private CompletableFuture<Answer> ifExists(
      String key, LongFunction<CompletableFuture<Optional<Long>>> write, int attempts) {
    return store
        .get(key, Read.LINEARIZABLE)
        .thenCompose(
            found -> {
              if (found.isEmpty()) {
                return done(new Answer.ConditionFailed());
              }
              return write
                  .apply(found.get().version())
                  .thenCompose(
                      version -> {
                        if (version.isPresent()) {
                          return done(written(version.get()));
                        }
                        return attempts > 1
                            ? ifExists(key, write, attempts - 1)
                            : done(new Answer.Refused("the key changes too often"));
                      });
            });
  }

  private static CompletableFuture<Answer> done(Answer answer) {
    return CompletableFuture.completedFuture(answer);
  }

  private static Answer value(Optional<Versioned<byte[]>> found) {
    return found
        .<Answer>map(is -> new Answer.Value(is.value(), Long.toString(is.version())))
        .orElseGet(Answer.Absent::new);
  }

  private static Answer written(long version) {
    return new Answer.Written(Long.toString(version));
  }

  private static Answer conditional(Optional<Long> version) {
    return version.isPresent() ? written(version.get()) : new Answer.ConditionFailed();
  }

  /** The version that a tag names; empty for a tag that this store never gives. */
  private static OptionalLong version(Condition.VersionIs condition) {
    try {
      long version = Long.parseLong(condition.version());
      boolean ours = version >= 1 && Long.toString(version).equals(condition.version());
      return ours ? OptionalLong.of(version) : OptionalLong.empty();
    } catch (NumberFormatException e) {
      // Well-formed, but the tag of no version: no key can have it.
      return OptionalLong.empty();
    }
  }
}
