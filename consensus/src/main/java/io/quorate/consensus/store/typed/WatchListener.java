package io.quorate.consensus.store.typed;

import io.quorate.consensus.store.StoreEvent;
import io.quorate.consensus.store.access.StoreAccess;
import io.quorate.consensus.store.state.KeyChange;
import io.quorate.core.Environment;
import io.quorate.core.Metrics;
import io.quorate.core.codec.Codec;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Calls a user's listener for each change. Exceptions, and values that its codecs cannot decode,
 * are logged and counted; the next change is delivered all the same.
 */
public final class WatchListener<K, V> implements StoreAccess.PageReader {
  private static final Logger log = LoggerFactory.getLogger(WatchListener.class);

  private final Codec<K> keys;
  private final Codec<V> values;
  private final Consumer<? super StoreEvent<K, V>> listener;
  private final Metrics.Counter failures;

  public WatchListener(
      Environment environment,
      Codec<K> keys,
      Codec<V> values,
      Consumer<? super StoreEvent<K, V>> listener) {
    this.keys = keys;
    this.values = values;
    this.listener = listener;
    this.failures = environment.metrics().counter("listener_failures_total", "kind", "store watch");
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
      failures.increment();
      log.error(
          "store watcher failed index={} listener={}", index, listener.getClass().getName(), e);
    }
  }

  private StoreEvent<K, V> event(KeyChange change) {
    K key = keys.decode(change.key());
    return change.value() == null
        ? new StoreEvent.Deleted<>(key, change.index(), change.expired())
        : new StoreEvent.Put<>(key, values.decode(change.value()), change.index());
  }
}
