package io.quorate.core.rights;

/**
 * A right that a request needs.
 *
 * @param target {@code KIND/NAME}, or one of the constants, which no client can be granted
 * @param group the consumer group of the topic {@code target}; empty for all other rights
 */
public record RequiredRight(boolean writes, String target, String group) {
  /** The members of the cluster and of its groups, and the library's records of them. */
  public static final String NODES = "nodes";

  /** Data that belongs to no single target. */
  public static final String ALL = "all";

  public static RequiredRight toRead(String target) {
    return new RequiredRight(false, target, "");
  }

  public static RequiredRight toWrite(String target) {
    return new RequiredRight(true, target, "");
  }

  /** The right to move the position of {@code group}, which the right to write includes. */
  public static RequiredRight toConsume(String topic, String group) {
    return new RequiredRight(true, "topic/" + topic, group);
  }

  @Override
  public String toString() {
    return group.isEmpty()
        ? (writes ? "write " : "read ") + target
        : "consume " + target + "/" + group;
  }
}
