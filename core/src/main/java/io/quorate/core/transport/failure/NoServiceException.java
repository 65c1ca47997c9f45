package io.quorate.core.transport.failure;

import io.quorate.core.RefusedException;

/** A request was refused because the peer has not opened its service. */
public final class NoServiceException extends PeerRefusedException {
  /** Part of the wire format: all releases mark this refusal by the beginning of its reason. */
  private static final String MARK = "no service ";

  private NoServiceException(String message) {
    super(message);
  }

  /** The reason with which a transport refuses a request for the unknown {@code service}. */
  public static String reason(String service) {
    return MARK + service;
  }

  /**
   * Decodes the reason that a peer has given for a refusal; as this type if it has the mark.
   *
   * @param prefix text before the reason in the exception's message
   */
  public static RefusedException decode(String prefix, String reason) {
    String message = prefix + reason;
    return reason.startsWith(MARK)
        ? new NoServiceException(message)
        : new PeerRefusedException(message);
  }
}
