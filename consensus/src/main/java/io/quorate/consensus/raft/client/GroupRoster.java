package io.quorate.consensus.raft.client;

import io.quorate.consensus.raft.RaftStatus;
import io.quorate.core.NodeId;
import io.quorate.core.checksum.Crc;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import java.util.Optional;
import java.util.SortedSet;

/**
 * The members and the leader of a group, as one member reports them.
 *
 * <p>The encoding has three lists of nodes, each preceded by its count: the voters, the learners
 * and the leader. Earlier releases send only the voters.
 *
 * @param learners empty if the member does not report them
 * @param leader empty if the member knows no leader, or does not announce changes
 * @param announces whether the member reads the {@code digest} in requests and announces changes;
 *     members of earlier releases do not
 * @param digest a checksum of the report, equal on all members that agree
 */
public record GroupRoster(
    SortedSet<NodeId> voters,
    Optional<SortedSet<NodeId>> learners,
    Optional<NodeId> leader,
    boolean announces,
    int digest) {
  /** Encodes the answer to a request of the kind {@link ClientService#HOSTS}. */
  public static byte[] encode(RaftStatus status) {
    ByteWriter out = new ByteWriter();
    MemberRequest.writeIds(out, status.configuration().voters());
    MemberRequest.writeIds(out, status.configuration().learners());
    MemberRequest.writeIds(out, status.leader().stream().toList());
    return out.toByteArray();
  }

  /** Decodes the answer to a request of the kind {@link ClientService#HOSTS}. */
  public static GroupRoster read(byte[] answer) {
    ByteReader in = new ByteReader(answer);
    SortedSet<NodeId> voters = MemberRequest.readIds(in);
    Optional<SortedSet<NodeId>> learners = readIfPresent(in);
    Optional<SortedSet<NodeId>> leader = readIfPresent(in);
    return new GroupRoster(
        voters,
        learners,
        leader.flatMap(ids -> ids.stream().findFirst()),
        leader.isPresent(),
        digestOf(answer));
  }

  private static Optional<SortedSet<NodeId>> readIfPresent(ByteReader in) {
    return in.remaining() == 0 ? Optional.empty() : Optional.of(MemberRequest.readIds(in));
  }

  public static int digestOf(byte[] answer) {
    return Crc.of(answer);
  }
}
