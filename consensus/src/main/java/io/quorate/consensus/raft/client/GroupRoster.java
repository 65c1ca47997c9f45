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
 * and the leader.
 *
 * @param leader empty if the member knows no leader
 * @param digest a checksum of the report, equal on all members that agree
 */
public record GroupRoster(
    SortedSet<NodeId> voters, SortedSet<NodeId> learners, Optional<NodeId> leader, int digest) {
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
    SortedSet<NodeId> learners = MemberRequest.readIds(in);
    Optional<NodeId> leader = MemberRequest.readIds(in).stream().findFirst();
    return new GroupRoster(voters, learners, leader, digestOf(answer));
  }

  public static int digestOf(byte[] answer) {
    return Crc.of(answer);
  }
}
