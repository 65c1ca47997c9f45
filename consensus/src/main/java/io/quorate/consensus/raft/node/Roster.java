package io.quorate.consensus.raft.node;

import io.quorate.core.NodeId;
import java.util.Optional;
import java.util.SortedSet;
import java.util.zip.CRC32C;

/**
 * The voters and the leader of a group, as one member reports them to a client.
 *
 * @param leader empty if the member knows no leader, or does not announce changes
 * @param announces whether the member reads the {@code digest} in requests and announces changes;
 *     members of earlier releases do not
 * @param digest equal for equal reports of all members
 */
public record Roster(
    SortedSet<NodeId> voters, Optional<NodeId> leader, boolean announces, int digest) {
  /** Decodes the answer to a request of the kind {@link ClientService#HOSTS}. */
  public static Roster read(byte[] answer) {
    Optional<SortedSet<NodeId>> leader = MemberRequest.readLeader(answer);
    return new Roster(
        MemberRequest.readIds(answer),
        leader.flatMap(ids -> ids.stream().findFirst()),
        leader.isPresent(),
        digestOf(answer));
  }

  static int digestOf(byte[] answer) {
    CRC32C crc = new CRC32C();
    crc.update(answer);
    return (int) crc.getValue();
  }
}
