package io.quorate.consensus.raft.client;

import io.quorate.consensus.raft.RaftClient;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.replica.FinalRefusalException;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.storage.StorageException;
import io.quorate.core.transport.Request;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Arrays;

/**
 * Encodes queries ("questions") to the state machines of other nodes.
 *
 * <pre>
 * bytes  field
 * 1      how fresh: 1 linearizable, 2 by a lease, 3 at least at an index, 4 within a bound
 * n      3: the index, 4: the bound in milliseconds; varints
 * rest   the question
 *
 * 1      0 an answer, 1 none
 * n      0: the index at which it held, a varint
 * rest   the answer, or why there is none
 * </pre>
 */
public final class RemoteQueryCodec {
  private static final int LINEARIZABLE = 1;
  private static final int LEASE = 2;
  private static final int AT_LEAST = 3;
  private static final int STALE = 4;
  private static final int ANSWERED = 0;
  private static final int NOT_ANSWERED = 1;

  private static final int NO_RIGHT = 2;

  private static final int MAX_REASON_BYTES = 1_000;

  private RemoteQueryCodec() {}

  public static void write(ByteWriter out, Read mode, byte[] question) {
    switch (mode) {
      case Read.Linearizable(boolean lease) -> out.int8(lease ? LEASE : LINEARIZABLE);
      case Read.AtLeast(long index) -> out.int8(AT_LEAST).varint(index);
      case Read.Stale(Duration bound) -> out.int8(STALE).varint(Math.max(1, bound.toMillis()));
    }
    out.bytes(question);
  }

  public static Read readMode(ByteReader in) {
    int mode = in.uint8();
    return switch (mode) {
      case LINEARIZABLE -> Read.LINEARIZABLE;
      case LEASE -> Read.LEASE;
      case AT_LEAST -> Read.atLeast(in.varint());
      case STALE -> Read.stale(Duration.ofMillis(Math.max(1, in.varint())));
      default -> throw in.malformed("a read of kind " + mode);
    };
  }

  /** Sends the answer to a question, or the reason why there is none. */
  public static void respond(Request request, RaftClient.Answer answer, Throwable error) {
    Throwable cause = FailureInspector.cause(error);
    if (cause instanceof OperationException || cause instanceof StorageException) {
      // Another member may be able to answer.
      request.refuse(cause.getMessage());
    } else if (cause != null) {
      request.respond(noAnswer(cause.toString()));
    } else {
      try {
        request.respond(
            new ByteWriter(1 + ByteWriter.varintBytes(answer.index()) + answer.bytes().length)
                .int8(ANSWERED)
                .varint(answer.index())
                .bytes(answer.bytes())
                .finish());
      } catch (IllegalArgumentException e) {
        request.respond(
            noAnswer("the answer of " + answer.bytes().length + " bytes is too large to send"));
      }
    }
  }

  /** The answer to a question that no member would answer. */
  private static byte[] noAnswer(String reason) {
    return refusal(NOT_ANSWERED, reason);
  }

  /** The answer to a client that lacks the right for its question. */
  public static byte[] noRight(String reason) {
    return refusal(NO_RIGHT, reason);
  }

  private static byte[] refusal(int kind, String reason) {
    byte[] text = reason.getBytes(StandardCharsets.UTF_8);
    return new ByteWriter()
        .int8(kind)
        .bytes(text.length <= MAX_REASON_BYTES ? text : Arrays.copyOf(text, MAX_REASON_BYTES))
        .toByteArray();
  }

  /**
   * Decodes the answer of a member.
   *
   * @throws RefusedException if there is no answer, and other members would have none either
   */
  public static RaftClient.Answer read(byte[] payload) {
    ByteReader in = new ByteReader(payload);
    int kind = in.uint8();
    if (kind != ANSWERED) {
      String reason = new String(in.bytes(in.remaining()), StandardCharsets.UTF_8);
      throw kind == NO_RIGHT ? new FinalRefusalException(reason) : new RefusedException(reason);
    }
    return new RaftClient.Answer(in.varint(), in.bytes(in.remaining()));
  }
}
