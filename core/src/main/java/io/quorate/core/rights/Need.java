package io.quorate.core.rights;

/**
 * A right that a request needs.
 *
 * @param target {@code KIND/NAME}, or one of the constants, which no client can be granted
 */
public record Need(boolean writes, String target) {
  /** The members of the cluster and of its groups, and the library's records of them. */
  public static final String NODES = "nodes";

  /** Data that belongs to no single target. */
  public static final String ALL = "all";

  public static Need toRead(String target) {
    return new Need(false, target);
  }

  public static Need toWrite(String target) {
    return new Need(true, target);
  }

  @Override
  public String toString() {
    return (writes ? "write " : "read ") + target;
  }
}
