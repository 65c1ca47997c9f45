package io.quorate.consensus.raft.client;

import io.quorate.consensus.raft.core.Electorate;
import io.quorate.consensus.raft.core.MemberView;
import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import java.util.Collection;
import java.util.Optional;
import java.util.SortedSet;
import java.util.TreeSet;

/**
 * A request to the leader for the list of members, optionally after a change.
 *
 * <pre>
 * bytes  field
 * 1      0 without a change, 1 after one
 * n      1: the configuration's index on which the change is based, a varint; then the voters
 *        and the learners, each after their count
 *
 * 1      0 done, 1 refused now, 2 refused for good, 3 perhaps done
 * n      the {@link MemberView}: index, whether joint, voters, learners, ready members
 * </pre>
 *
 * @param change the wanted change; empty for none
 */
public record MemberRequest(Optional<Change> change) {
  private static final int MAX_MEMBERS = 1_000;
  private static final int DONE = 0;
  private static final int REFUSED_NOW = 1;
  private static final int REFUSED = 2;
  private static final int UNKNOWN = 3;

  /** The wanted configuration, based on the one at {@code expectedIndex}. */
  public record Change(long expectedIndex, Electorate target) {}

  /** The result of a request, and the configuration after it. */
  public record Answer(Result result, MemberView view) {}

  /** The result of a wanted change. */
  public enum Result {
    DONE,
    REFUSED_NOW,
    REFUSED,
    UNKNOWN
  }

  public void write(ByteWriter out) {
    out.bool(change.isPresent());
    if (change.isPresent()) {
      out.varint(change.get().expectedIndex());
      writeIds(out, change.get().target().voters());
      writeIds(out, change.get().target().learners());
    }
  }

  public static MemberRequest read(ByteReader in) {
    Optional<Change> change = Optional.empty();
    if (in.bool()) {
      long expectedIndex = in.varint();
      Electorate target = Electorate.of(readIds(in), readIds(in));
      change = Optional.of(new Change(expectedIndex, target));
    }
    in.expectEnd();
    return new MemberRequest(change);
  }

  public static byte[] bytes(Answer answer) {
    int result =
        switch (answer.result) {
          case DONE -> DONE;
          case REFUSED_NOW -> REFUSED_NOW;
          case REFUSED -> REFUSED;
          case UNKNOWN -> UNKNOWN;
        };
    MemberView view = answer.view;
    ByteWriter out = new ByteWriter().int8(result).varint(view.index()).bool(view.changing());
    writeIds(out, view.members().voters());
    writeIds(out, view.members().learners());
    writeIds(out, view.ready());
    return out.toByteArray();
  }

  /** Encodes a request for the present members of the group {@code groupId}. */
  public static byte[] query(long groupId) {
    ByteWriter out = ClientService.header(ClientService.MEMBERS, groupId);
    new MemberRequest(Optional.empty()).write(out);
    return out.toByteArray();
  }

  /** Decodes the answer to a {@link #query}: the voters; empty while a change is in progress. */
  public static Optional<SortedSet<NodeId>> readCommitted(byte[] payload) {
    MemberView view = readAnswer(payload).view();
    return view.changing() ? Optional.empty() : Optional.of(view.members().voters());
  }

  public static Answer readAnswer(byte[] payload) {
    ByteReader in = new ByteReader(payload);
    int code = in.uint8();
    Result result =
        switch (code) {
          case DONE -> Result.DONE;
          case REFUSED_NOW -> Result.REFUSED_NOW;
          case REFUSED -> Result.REFUSED;
          case UNKNOWN -> Result.UNKNOWN;
          default -> throw in.malformed("a result of " + code);
        };
    long index = in.varint();
    boolean changing = in.bool();
    Electorate members = Electorate.of(readIds(in), readIds(in));
    return new Answer(result, new MemberView(index, changing, members, readIds(in)));
  }

  static void writeIds(ByteWriter out, Collection<NodeId> ids) {
    out.varint(ids.size());
    ids.forEach(id -> out.text(id.value()));
  }

  static SortedSet<NodeId> readIds(ByteReader in) {
    int count = in.varint(MAX_MEMBERS, "members");
    SortedSet<NodeId> ids = new TreeSet<>();
    for (int i = 0; i < count; i++) {
      ids.add(NodeId.of(in.text()));
    }
    return ids;
  }
}
