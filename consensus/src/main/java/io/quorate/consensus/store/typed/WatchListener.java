package io.quorate.consensus.store.typed;

import io.quorate.consensus.store.StoreEvent;
import io.quorate.consensus.store.access.StoreAccess;
import io.quorate.consensus.store.state.KeyChange;
import io.quorate.core.Environment;
import io.quorate.core.Metrics;
import java.util.function.Consumer;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decodes each change, and calls a user's listener. A value that cannot be decoded is delivered as
 * {@link StoreEvent.Unreadable}. Such values, undecodable keys and the listener's exceptions are
 * logged and counted; the next change is delivered all the same.
 */
public final class WatchListener<K, V> implements StoreAccess.PageReader {
  private static final Logger log = LoggerFactory.getLogger(WatchListener.class);

  private final Function<byte[], K> keys;
  private final Function<byte[], V> values;
  private final Consumer<? super StoreEvent<K, V>> listener;
  private final Metrics.Counter failures;

  public WatchListener(
      Environment environment,
      Function<byte[], K> keys,
      Function<byte[], V> values,
      Consumer<? super StoreEvent<K, V>> listener) {
    this.keys = keys;
    this.values = values;
    this.listener = listener;
    this.failures = environment.metrics().counter("listener_failures_total", "kind", "store watch");
  }

  /** Passes an event of a store of bytes to {@code reader}. */
  public static void pass(StoreEvent<byte[], byte[]> event, StoreAccess.PageReader reader) {
    switch (event) {
      case StoreEvent.Put(byte[] key, byte[] value, long version) ->
          reader.change(new KeyChange(version, key, value, false));
      case StoreEvent.Deleted(byte[] key, long version, boolean expired) ->
          reader.change(new KeyChange(version, key, null, expired));
      case StoreEvent.Gap(long resumeIndex) -> reader.gap(resumeIndex);
      case StoreEvent.Unreadable(_, _, Throwable failure) ->
          throw new AssertionError("bytes need no decoding", failure);
    }
  }

  @Override
  public void gap(long resumeIndex) {
    contained(resumeIndex, () -> listener.accept(new StoreEvent.Gap<>(resumeIndex)));
  }

  @Override
  public void change(KeyChange change) {
    contained(change.index(), () -> listener.accept(event(change)));
  }

  private void contained(long index, Runnable call) {
    try {
      call.run();
    } catch (Throwable e) {
      // A failure of the listener, even an error, affects no other.
      note(index, e);
    }
  }

  private void note(long index, Throwable failure) {
    failures.increment();
    log.error(
        "store watcher failed index={} listener={}", index, listener.getClass().getName(), failure);
  }

  private StoreEvent<K, V> event(KeyChange change) {
    K key = keys.apply(change.key());
    if (change.value() == null) {
      return new StoreEvent.Deleted<>(key, change.index(), change.expired());
    }
    try {
      return new StoreEvent.Put<>(key, values.apply(change.value()), change.index());
    } catch (Throwable e) {
      // A codec may also fail with an error, such as that of a missing class.
      note(change.index(), e);
      return new StoreEvent.Unreadable<>(key, change.index(), e);
    }
  }
}
