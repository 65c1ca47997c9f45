package io.quorate.core.remote;

/** The way in which a request draws on the budgets of its node. */
public enum Traffic {
  /**
   * A small request that is never held back, such as a probe or a long poll. A payload above 64 KiB
   * counts as {@link #FOREGROUND}.
   */
  CONTROL,

  /** Data that a caller waits for. It stays within the budget of the link. */
  FOREGROUND,

  /** Data of a background transfer. It gives way to the other traffic. */
  BULK
}
