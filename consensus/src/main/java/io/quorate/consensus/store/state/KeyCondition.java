package io.quorate.consensus.store.state;

/** A condition on a key that must hold for a transaction to take its first branch. */
public record KeyCondition(byte[] key, Kind kind, long version) {
  public enum Kind {
    ABSENT,
    PRESENT,
    VERSION
  }

  boolean holds(StoreRecord found) {
    return switch (kind) {
      case ABSENT -> found == null;
      case PRESENT -> found != null;
      case VERSION -> found != null && found.version() == version;
    };
  }
}
