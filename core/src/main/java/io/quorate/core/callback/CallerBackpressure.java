package io.quorate.core.callback;

import io.quorate.core.Environment;

/** The way in which the components of a node treat a caller that is faster than they are. */
public enum CallerBackpressure {
  /** The call waits, unless it comes from an event loop of the node or of Netty. */
  WAIT,
  /** The call returns at once, and is refused beyond the component's limits. */
  REFUSE;

  public static CallerBackpressure of(Environment environment) {
    return environment.shared(CallerBackpressure.class, () -> WAIT);
  }
}
