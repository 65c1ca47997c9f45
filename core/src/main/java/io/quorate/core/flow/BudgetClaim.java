package io.quorate.core.flow;

/** Bytes that were sent together, and count against a budget until they end. Thread-safe. */
public interface BudgetClaim {
  /** The claim of a message that is not counted. */
  BudgetClaim NONE = answered -> {};

  /**
   * Returns the bytes to the budget. Only the first call counts.
   *
   * @param answered false if the time until now says nothing about the path
   */
  void ended(boolean answered);
}
