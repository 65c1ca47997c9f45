package io.quorate.consensus.topic;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.pubsub.broker.protocol.BrokerEffect;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * The messages between a {@link SessionFollower} and a {@link SessionFeed}.
 *
 * <pre>
 * request   int8 version 1 | text session | Position
 * answer    int8 version 1 | bool known? | [Position | varint heldMillis | varint count | effect*]
 * Position  varint index | varint count
 * </pre>
 */
final class FeedFrames {
  private static final int VERSION = 1;
  private static final int MAX_SESSION_BYTES = 64;
  private static final int MIN_EFFECT_BYTES = 3;

  /** The most that an answer takes beside its effects. */
  static final int OVERHEAD_BYTES = 64;

  private FeedFrames() {}

  /**
   * A place in the effects of one session. All replicas agree on it.
   *
   * @param index the effects of all earlier log entries are before this place
   * @param count the number of effects of the entry {@code index} that are before this place
   */
  record Position(long index, long count) implements Comparable<Position> {
    /** Stands for the present place of a replica, for a session that is not open yet. */
    static final Position NOW = new Position(0, 0);

    @Override
    public int compareTo(Position other) {
      int byIndex = Long.compare(index, other.index);
      return byIndex != 0 ? byIndex : Long.compare(count, other.count);
    }
  }

  /** Asks for the effects of {@code session} after {@code after}. */
  record Poll(String session, Position after) {}

  /**
   * The answer of a member that knows all effects after the position of the request.
   *
   * @param end the place after {@code effects}
   * @param heldMillis the time for which the member has waited for effects
   */
  record Effects(Position end, long heldMillis, List<BrokerEffect> effects) {}

  static String serviceOf(String group) {
    return "sessions-" + group;
  }

  static byte[] encode(Poll poll) {
    return write(new ByteWriter().int8(VERSION).text(poll.session), poll.after).toByteArray();
  }

  static Poll poll(byte[] bytes) {
    ByteReader in = new ByteReader(bytes);
    in.expectVersion(VERSION, "request for effects");
    Poll poll = new Poll(in.text(MAX_SESSION_BYTES, "session"), position(in));
    in.expectEnd();
    return poll;
  }

  /** The answer of a member that has not kept all effects after the position of the request. */
  static byte[] unknown() {
    return new ByteWriter().int8(VERSION).bool(false).toByteArray();
  }

  static byte[] answer(Position end, long heldMillis, List<byte[]> effects) {
    int bytes = effects.stream().mapToInt(effect -> effect.length).sum();
    ByteWriter out = new ByteWriter(bytes + OVERHEAD_BYTES).int8(VERSION).bool(true);
    write(out, end).varint(heldMillis).varint(effects.size());
    effects.forEach(out::bytes);
    return out.toByteArray();
  }

  /** Decodes an answer; empty for {@link #unknown}. */
  static Optional<Effects> effects(byte[] bytes) {
    ByteReader in = new ByteReader(bytes);
    in.expectVersion(VERSION, "answer with effects");
    if (!in.bool()) {
      in.expectEnd();
      return Optional.empty();
    }
    Position end = position(in);
    long heldMillis = in.varint();
    List<BrokerEffect> effects = new ArrayList<>();
    for (int i = in.count(MIN_EFFECT_BYTES, "effects"); i > 0; i--) {
      effects.add(BrokerEffect.CODEC.read(in));
    }
    in.expectEnd();
    return Optional.of(new Effects(end, heldMillis, List.copyOf(effects)));
  }

  private static ByteWriter write(ByteWriter out, Position position) {
    return out.varint(position.index).varint(position.count);
  }

  private static Position position(ByteReader in) {
    return new Position(in.varint(), in.varint());
  }
}
