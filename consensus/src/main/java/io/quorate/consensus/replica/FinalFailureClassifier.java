package io.quorate.consensus.replica;

import io.quorate.consensus.raft.RaftStoppedException;
import io.quorate.core.storage.CorruptionException;

/** Identifies failures after which a retry is pointless. */
public final class FinalFailureClassifier {
  private FinalFailureClassifier() {}

  /**
   * Returns whether {@code failure} means that this node's part in the group, or its client, has
   * ended.
   */
  public static boolean isFinal(Throwable failure) {
    return hasCause(failure, RaftStoppedException.class);
  }

  /**
   * Returns whether waiting for the first answer of a group is in vain after {@code failure}: it is
   * final, a file is damaged, or this node is not a member. A former member may still become one
   * again.
   */
  public static boolean isHopeless(Throwable failure) {
    return isFinal(failure)
        || hasCause(failure, CorruptionException.class)
        || hasCause(failure, NotMemberException.class);
  }

  /** Returns whether the group would refuse the request again, as it does without a right. */
  public static boolean isDenied(Throwable failure) {
    return hasCause(failure, FinalRefusalException.class);
  }

  private static boolean hasCause(Throwable failure, Class<? extends Throwable> type) {
    for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
      if (type.isInstance(cause)) {
        return true;
      }
    }
    return false;
  }
}
