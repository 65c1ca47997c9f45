package io.quorate.resilience.cache;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class ValueStoreTest {
  /** A key that runs an action once, the next time that it is compared. */
  private static final class Key {
    Runnable whenCompared = () -> {};

    @Override
    public boolean equals(Object other) {
      Runnable action = whenCompared;
      whenCompared = () -> {};
      action.run();
      return this == other;
    }

    @Override
    public int hashCode() {
      return System.identityHashCode(this);
    }
  }

  @Test
  void clearing_removes_a_value_that_an_eviction_is_just_passing_over() {
    ValueStore<Key, String> store = ValueStore.bounded(1);
    Key used = new Key();
    store.put(used, "old");
    store.get(used); // moves it to the lasting queue
    store.get(used);
    used.whenCompared = store::clear;

    store.put(new Key(), "other");

    assertThat(store.get(used)).isNull();
  }
}
