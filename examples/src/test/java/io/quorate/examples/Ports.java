package io.quorate.examples;

import io.quorate.core.process.StablePorts;

/** The {@link StablePorts} of the examples' tests. */
public final class Ports {
  private Ports() {}

  /** Returns {@code count} unused ports of the loopback address. */
  public static int[] free(int count) {
    return StablePorts.free(count);
  }
}
