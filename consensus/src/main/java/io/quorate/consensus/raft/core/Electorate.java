package io.quorate.consensus.raft.core;

import io.quorate.consensus.raft.Configuration;
import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.BiPredicate;

/**
 * The majorities of a {@link Configuration}. During a change, the configuration is joint: every
 * decision then needs a majority of the voters and a majority of the outgoing voters. Learners are
 * never counted.
 */
public final class Electorate {
  static final Codec<Electorate> CODEC = new ElectorateCodec();

  /** A wildcard directory id: the voter counts with any directory. */
  static final long ANY_BIRTH = 0;

  /** The bits that the directory id of a copy shares with that of the original. */
  private static final long COPIED_FROM = -1L << 32;

  /** A placeholder directory id: the voter counts with no directory. */
  static final long NO_BIRTH = -1;

  private final Configuration configuration;

  /** The voters and the outgoing voters as arrays, since a leader counts them in every step. */
  private final Seat[] seats;

  private final Seat[] outgoingSeats;

  /** A voter and the directory id with which it counts. */
  private record Seat(NodeId node, long birth) {}

  public Electorate(Configuration configuration) {
    this.configuration = configuration;
    this.seats = seatsOf(configuration.voters(), configuration.births());
    this.outgoingSeats = seatsOf(configuration.outgoing(), configuration.outgoingBirths());
  }

  private Electorate(
      SortedSet<NodeId> voters,
      SortedSet<NodeId> outgoing,
      SortedSet<NodeId> learners,
      SortedMap<NodeId, Long> births,
      SortedMap<NodeId, Long> outgoingBirths) {
    this(new Configuration(voters, outgoing, learners, births, outgoingBirths));
  }

  private static Seat[] seatsOf(SortedSet<NodeId> nodes, SortedMap<NodeId, Long> births) {
    return nodes.stream().map(node -> new Seat(node, birth(births, node))).toArray(Seat[]::new);
  }

  /** Creates a configuration with voters only. */
  public static Electorate of(Collection<NodeId> voters) {
    return of(voters, List.of());
  }

  /** Creates a configuration with voters and learners. */
  public static Electorate of(Collection<NodeId> voters, Collection<NodeId> learners) {
    return new Electorate(Configuration.of(voters, learners));
  }

  public Configuration configuration() {
    return configuration;
  }

  public SortedSet<NodeId> voters() {
    return configuration.voters();
  }

  public SortedSet<NodeId> learners() {
    return configuration.learners();
  }

  SortedSet<NodeId> outgoing() {
    return configuration.outgoing();
  }

  SortedMap<NodeId, Long> births() {
    return configuration.births();
  }

  private SortedMap<NodeId, Long> outgoingBirths() {
    return configuration.outgoingBirths();
  }

  /** Returns whether a change is in progress. */
  public boolean isJoint() {
    return outgoingSeats.length > 0;
  }

  /** Returns whether {@code node} votes, in either half of a joint configuration. */
  public boolean votes(NodeId node) {
    return hasSeat(seats, node) || hasSeat(outgoingSeats, node);
  }

  private static boolean hasSeat(Seat[] seats, NodeId node) {
    for (Seat seat : seats) {
      if (seat.node.equals(node)) {
        return true;
      }
    }
    return false;
  }

  /** Returns whether {@code present} gives each voter the directory id with which it counts. */
  boolean hasBirths(Reached present) {
    for (Seat seat : seats) {
      if (present.by(seat.node, seat.birth) != seat.birth) {
        return false;
      }
    }
    return true;
  }

  /**
   * Returns whether {@code member} votes with its directory, in either half of a joint
   * configuration.
   */
  boolean votes(MemberIncarnation member) {
    return voters().contains(member.id()) && counts(births(), member)
        || outgoing().contains(member.id()) && counts(outgoingBirths(), member);
  }

  /** Returns whether {@code member} is a voter, and counts in each half in which it has a seat. */
  boolean votesFully(MemberIncarnation member) {
    return votes(member.id())
        && (!voters().contains(member.id()) || counts(births(), member))
        && (!outgoing().contains(member.id()) || counts(outgoingBirths(), member));
  }

  private static boolean counts(SortedMap<NodeId, Long> births, MemberIncarnation member) {
    return counts(birth(births, member.id()), member.birth());
  }

  /**
   * Returns whether a node with the directory id {@code birth} counts if the configuration contains
   * {@code noted}.
   */
  static boolean counts(long noted, long birth) {
    return noted == ANY_BIRTH || noted == birth;
  }

  private static long birth(SortedMap<NodeId, Long> births, NodeId voter) {
    return births.getOrDefault(voter, births.isEmpty() ? ANY_BIRTH : NO_BIRTH);
  }

  /** Returns a new id for a copy of the directory {@code birth}; both ids share one half. */
  public static long birthOfCopy(long birth, int random) {
    long copy = birth & COPIED_FROM | Integer.toUnsignedLong(random);
    return copy == birth ? copy ^ 1 : copy;
  }

  /** Returns whether {@code birth} is the id of a copy of the directory that counts. */
  static boolean isCopy(long noted, long birth) {
    long from = noted & COPIED_FROM;
    return from > 0 && noted != birth && from == (birth & COPIED_FROM);
  }

  /** Returns whether {@code member} does not vote only because its directory is a copy. */
  public boolean doubts(MemberIncarnation member) {
    return !votes(member)
        && (isCopy(birth(births(), member.id()), member.birth())
            || isCopy(birth(outgoingBirths(), member.id()), member.birth()));
  }

  /** Returns whether all voters pass {@code test}, in both halves when joint. */
  boolean all(BiPredicate<NodeId, Long> test) {
    return !voters().isEmpty()
        && voters().stream().allMatch(node -> test.test(node, birth(births(), node)))
        && outgoing().stream().allMatch(node -> test.test(node, birth(outgoingBirths(), node)));
  }

  /** The same members, all of whom count with their directory ids in {@code known} from now on. */
  Electorate refounded(Map<NodeId, Long> known) {
    SortedMap<NodeId, Long> former = new TreeMap<>(known);
    former.keySet().retainAll(outgoing());
    Electorate next = withBirths(known);
    return new Electorate(voters(), outgoing(), learners(), next.births(), former);
  }

  /** Returns whether the group has never had a leader, as far as this configuration shows. */
  boolean isNew() {
    return births().isEmpty() && outgoingBirths().isEmpty();
  }

  /** The same voters, who count with their directory ids in {@code known} from now on. */
  Electorate withBirths(Map<NodeId, Long> known) {
    SortedMap<NodeId, Long> counted = new TreeMap<>(known);
    counted.keySet().retainAll(voters());
    return new Electorate(voters(), outgoing(), learners(), counted, outgoingBirths());
  }

  /** All voters and learners. */
  public SortedSet<NodeId> members() {
    return configuration.members();
  }

  /** Returns whether {@code node} is the only voter. */
  boolean isOnly(NodeId node) {
    return outgoing().isEmpty() && voters().size() == 1 && voters().contains(node);
  }

  public SortedSet<NodeId> membersBesides(NodeId self) {
    SortedSet<NodeId> others = members();
    others.remove(self);
    return others;
  }

  /** The first half of a change from this to {@code target}. */
  Electorate jointWith(Electorate target) {
    return new Electorate(target.voters(), voters(), target.learners(), target.births(), births());
  }

  /** The configuration after the change. */
  public Electorate settled() {
    return new Electorate(voters(), new TreeSet<>(), learners(), births(), new TreeMap<>());
  }

  /**
   * Returns whether the voters that pass {@code test} are a majority (of both halves when joint).
   */
  boolean majority(BiPredicate<NodeId, Long> test) {
    return agreed((node, birth) -> test.test(node, birth) ? 1 : 0) == 1;
  }

  /**
   * The value that a voter has reached with its valid directory, or with any for {@link
   * #ANY_BIRTH}.
   */
  interface Reached {
    long by(NodeId node, long birth);
  }

  /** The highest value that a majority (of both halves when joint) has reached. */
  long agreed(Reached value) {
    long agreed = agreedIn(seats, value);
    return isJoint() ? Math.min(agreed, agreedIn(outgoingSeats, value)) : agreed;
  }

  private static long agreedIn(Seat[] seats, Reached value) {
    if (seats.length == 0) {
      return Long.MIN_VALUE;
    }
    long[] values = new long[seats.length];
    for (int i = 0; i < values.length; i++) {
      values[i] = value.by(seats[i].node, seats[i].birth);
    }
    Arrays.sort(values);
    return values[(values.length - 1) / 2];
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof Electorate that && configuration.equals(that.configuration);
  }

  @Override
  public int hashCode() {
    return configuration.hashCode();
  }

  @Override
  public String toString() {
    return configuration.toString();
  }

  /**
   * A version byte, then voters, outgoing voters and learners, each preceded by their count.
   * Version 2 adds the directory ids of voters and outgoing voters, also preceded by their counts.
   * Version 1 is used without directory ids.
   */
  private static final class ElectorateCodec implements Codec<Electorate> {
    private static final int VERSION = 2;

    @Override
    public void write(ByteWriter out, Electorate value) {
      out.int8(value.isNew() ? 1 : VERSION);
      writeNodes(out, value.voters());
      writeNodes(out, value.outgoing());
      writeNodes(out, value.learners());
      if (!value.isNew()) {
        writeBirths(out, value.births());
        writeBirths(out, value.outgoingBirths());
      }
    }

    @Override
    public Electorate read(ByteReader in) {
      int version = in.uint8();
      if (version < 1 || version > VERSION) {
        throw in.malformed("a configuration of version " + version);
      }
      try {
        return new Electorate(
            readNodes(in),
            readNodes(in),
            readNodes(in),
            version == 1 ? new TreeMap<>() : readBirths(in),
            version == 1 ? new TreeMap<>() : readBirths(in));
      } catch (IllegalArgumentException e) {
        throw in.malformed(e.getMessage());
      }
    }

    private static void writeBirths(ByteWriter out, SortedMap<NodeId, Long> births) {
      out.varint(births.size());
      births.forEach((node, birth) -> out.text(node.value()).int64(birth));
    }

    private static SortedMap<NodeId, Long> readBirths(ByteReader in) {
      int count = in.count(2 + Long.BYTES, "births");
      SortedMap<NodeId, Long> births = new TreeMap<>();
      for (int i = 0; i < count; i++) {
        births.put(NodeId.of(in.text(64, "node id")), in.int64());
      }
      return births;
    }

    private static void writeNodes(ByteWriter out, SortedSet<NodeId> nodes) {
      out.varint(nodes.size());
      nodes.forEach(node -> out.text(node.value()));
    }

    private static SortedSet<NodeId> readNodes(ByteReader in) {
      int count = in.count(2, "nodes");
      SortedSet<NodeId> nodes = new TreeSet<>();
      for (int i = 0; i < count; i++) {
        // Groups then share the text, and equal ids are recognized without reading it.
        nodes.add(NodeId.of(in.text(64, "node id").intern()));
      }
      return nodes;
    }
  }
}
