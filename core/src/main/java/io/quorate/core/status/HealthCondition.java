package io.quorate.core.status;

/**
 * The state of one {@link HealthAspect} of a component.
 *
 * @param reason for programs
 * @param message for people; may be empty
 */
public record HealthCondition(Truth value, Reason reason, String message) {
  static final HealthCondition NOT_STATED =
      new HealthCondition(Truth.UNKNOWN, Reason.NOT_STATED, "");

  /** A missing answer is neither true nor false. */
  public enum Truth {
    TRUE,
    FALSE,
    UNKNOWN
  }

  /** The origin of an answer. */
  public enum Reason {
    /** The component has given this answer. */
    REPORTED,
    /** The component is still reading its files. */
    OPENING,
    /** The component's files do not name its nodes, so it cannot open until the cluster answers. */
    AWAITING_CLUSTER,
    /** The component's report has failed or timed out. */
    NO_REPORT,
    /** The component's report does not cover the aspect. */
    NOT_STATED
  }

  /** An answer that a component has given. */
  public static HealthCondition of(boolean value, String message) {
    return new HealthCondition(value ? Truth.TRUE : Truth.FALSE, Reason.REPORTED, message);
  }
}
