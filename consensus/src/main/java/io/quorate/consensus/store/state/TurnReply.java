package io.quorate.consensus.store.state;

import io.quorate.consensus.store.state.TurnRequest.Answer;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.future.FailureInspector;
import java.util.Optional;

/**
 * The reply to a {@link TurnRequest}.
 *
 * <pre>
 * bytes  field
 * 1      the place of the answer in {@link Answer}
 * n      for {@link Answer#TAKE_OVER}: the {@link ReleasedValue}
 * 0, 1   the byte 1 if the caller has a successor
 * </pre>
 *
 * @param released present if the answer is {@link Answer#TAKE_OVER}
 * @param hasSuccessor whether the next caller in the line can take the lock over from this caller
 */
public record TurnReply(Answer answer, Optional<ReleasedValue> released, boolean hasSuccessor) {
  public static TurnReply of(Answer answer) {
    return new TurnReply(answer, Optional.empty(), false);
  }

  public byte[] encode() {
    ByteWriter out = new ByteWriter().int8(answer.ordinal());
    released.ifPresent(value -> value.write(out));
    return (hasSuccessor ? out.bool(true) : out).toByteArray();
  }

  /** Decodes the reply to a request, which may have failed with {@code error}. */
  public static TurnReply decode(byte[] bytes, Throwable error) {
    if (error != null) {
      boolean refused = FailureInspector.cause(error) instanceof RefusedException;
      return of(refused ? Answer.COMPETE : Answer.AGAIN);
    }
    ByteReader in = new ByteReader(bytes);
    Answer answer = Answer.of(in.uint8(), Answer.COMPETE);
    Optional<ReleasedValue> released =
        answer == Answer.TAKE_OVER ? Optional.of(ReleasedValue.read(in)) : Optional.empty();
    return new TurnReply(answer, released, answer.isTurn() && in.remaining() > 0 && in.bool());
  }
}
