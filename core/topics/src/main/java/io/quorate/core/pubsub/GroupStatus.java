package io.quorate.core.pubsub;

import java.util.List;

/**
 * The progress of a group in a topic.
 *
 * @param members the number of subscriptions that share the partitions now; a group without members
 *     keeps its position
 * @param positions the position in each partition, by number
 */
public record GroupStatus(int members, List<Position> positions) {
  public GroupStatus {
    positions = List.copyOf(positions);
  }

  /**
   * The position in one partition.
   *
   * @param sequence all messages before it are settled
   * @param lag stored messages that are not settled; for a {@link TopicKind#MEMORY} topic, those
   *     not delivered yet
   * @param inHand the number of these messages that subscribers are working on
   */
  public record Position(long sequence, long lag, int inHand) {}

  /** Messages that the group has not settled, in all partitions. */
  public long lag() {
    return positions.stream().mapToLong(Position::lag).sum();
  }
}
