package io.quorate.core.lifecycle;

/**
 * Unwinds the code of a simulated process that has just been killed. Code that catches all
 * exceptions of users' code must let this one pass.
 */
public class ProcessEnded extends Error {
  protected ProcessEnded(String message) {
    super(message, null, false, false);
  }
}
