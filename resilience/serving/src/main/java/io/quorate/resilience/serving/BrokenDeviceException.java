package io.quorate.resilience.serving;

import java.io.Serial;

/**
 * The device of a {@link Model}, such as a GPU, has failed for all models of this process. Only a
 * new process can use it again.
 *
 * @since 0.5.0
 */
public final class BrokenDeviceException extends IllegalStateException {
  @Serial private static final long serialVersionUID = 1;

  public BrokenDeviceException(String message, Throwable cause) {
    super(message, cause);
  }
}
