package io.quorate.consensus.store;

import io.quorate.consensus.store.state.StoreMutation;
import io.quorate.consensus.store.state.KeyCondition;
import io.quorate.consensus.store.state.StoreCommand;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * Changes to several keys at one index, all or nothing: if every condition holds the changes made
 * before {@link #otherwise}, else those after it. Not safe for use by several threads; used once.
 */
public final class Transaction<K, V> {
  private final ConsistentStore<K, V> store;
  private final List<KeyCondition> conditions = new ArrayList<>();
  private final List<StoreMutation> changes = new ArrayList<>();
  private final List<StoreMutation> otherwise = new ArrayList<>();
  private List<StoreMutation> current = changes;
  private boolean evenIfFull;

  Transaction(ConsistentStore<K, V> store) {
    this.store = store;
  }

  /** The result of a transaction: whether its conditions held, and the version of its changes. */
  public record Outcome(boolean held, long version) {}

  /** The key must have no value. */
  public Transaction<K, V> ifAbsent(K key) {
    conditions.add(new KeyCondition(store.encode(key), KeyCondition.Kind.ABSENT, 0));
    return this;
  }

  /** The key must have a value. */
  public Transaction<K, V> ifPresent(K key) {
    conditions.add(new KeyCondition(store.encode(key), KeyCondition.Kind.PRESENT, 0));
    return this;
  }

  /** The key must have a value of version {@code version}. */
  public Transaction<K, V> ifVersion(K key, long version) {
    conditions.add(new KeyCondition(store.encode(key), KeyCondition.Kind.VERSION, version));
    return this;
  }

  public Transaction<K, V> put(K key, V value) {
    current.add(store.put(key, value, 0));
    return this;
  }

  /** As {@link ConsistentStore#put(Object, Object, Duration)}. */
  public Transaction<K, V> put(K key, V value, Duration ttl) {
    current.add(store.put(key, value, ConsistentStore.millis(ttl)));
    return this;
  }

  public Transaction<K, V> delete(K key) {
    current.add(new StoreMutation(store.encode(key), null, 0));
    return this;
  }

  /** Changes added after this call are made only if a condition does not hold. */
  public Transaction<K, V> otherwise() {
    current = otherwise;
    return this;
  }

  /**
   * Lets this transaction run while memory or disks are full, as deletions do. Use this only to
   * complete work that the store has already accepted, such as moving a value to another key: the
   * writes take from the small reserve that deletions need.
   */
  public Transaction<K, V> evenIfFull() {
    evenIfFull = true;
    return this;
  }

  public CompletableFuture<Outcome> commit() {
    return store
        .submit(
            new StoreCommand(
                List.copyOf(conditions), List.copyOf(changes), List.copyOf(otherwise), StoreCommand.ANY_LOG, evenIfFull),
            result -> new Outcome(result.held(), result.version()));
  }
}
