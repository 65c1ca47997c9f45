package io.quorate.consensus.coordination;

import io.quorate.core.Environment;
import java.util.function.Supplier;

/** The open {@link Coordination} of a node, which a framework and the application may both open. */
final class OpenCoordination {
  /** Null if none is open. */
  private Coordination current;

  /** True once the application has opened {@link #current}. */
  private boolean taken;

  private OpenCoordination() {}

  static OpenCoordination of(Environment environment) {
    return environment.shared(OpenCoordination.class, OpenCoordination::new);
  }

  /** For the application. Its second call reaches {@code start}, which refuses an open group. */
  synchronized Coordination take(Supplier<Coordination> start) {
    if (current == null || taken) {
      current = start.get();
    }
    taken = true;
    return current;
  }

  synchronized Coordination share(Supplier<Coordination> start) {
    if (current == null) {
      current = start.get();
      taken = false;
    }
    return current;
  }

  synchronized void closed(Coordination coordination) {
    if (coordination.equals(current)) {
      current = null;
    }
  }
}
