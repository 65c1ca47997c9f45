package io.quorate.core.pubsub.broker.protocol;

import io.quorate.core.pubsub.broker.FrozenBrokerState;
import java.io.IOException;
import java.io.OutputStream;

/**
 * The state of a {@link BrokerCore} at one moment. Immutable: it may be written by any thread while
 * the core goes on.
 *
 * @hidden
 */
public final class BrokerSnapshot {
  private final FrozenBrokerState state;

  BrokerSnapshot(FrozenBrokerState state) {
    this.state = state;
  }

  /** Writes the state; {@code out} should be buffered. May be called again. */
  public void writeTo(OutputStream out) throws IOException {
    state.writeTo(out);
  }
}
