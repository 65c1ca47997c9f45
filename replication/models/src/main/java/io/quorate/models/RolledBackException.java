package io.quorate.models;

/** A release has ended without giving its version to all users. The message has the reason. */
public final class RolledBackException extends RuntimeException {
  private static final long serialVersionUID = 1;

  RolledBackException(String name, String version, String reason) {
    super("version " + version + " of " + name + " was not released: " + reason);
  }
}
