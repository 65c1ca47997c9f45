package io.quorate.consensus.replica;

/** The cause of a refusal: this node is not a member of the group, as far as it knows. */
public final class NotMemberException extends RuntimeException {
  /** Creates an exception without a stack trace, since the message is sufficient. */
  public NotMemberException(String message) {
    super(message, null, false, false);
  }
}
