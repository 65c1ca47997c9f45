package io.quorate.replication.training.core;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.replication.training.TrainingOptions;
import java.nio.ByteOrder;
import java.util.function.IntFunction;

/**
 * The questions of workers and the answers of masters. A worker drives: it asks for work, fetches
 * parameters, hands in results; whatever gets lost it asks again, and the master takes each result
 * once.
 *
 * <pre>
 *  int8    version   2
 *  int8    kind      by the order below
 *  fields            in the order of the record: varint for counts and numbers, int64 for terms and
 *                    bits, float64 for losses, blocks for bytes, text for text
 * </pre>
 *
 * <p>{@link PeerMessage} has further kinds.
 */
public sealed interface TrainingMessage
    permits PeerMessage,
        TrainingMessage.Join,
        TrainingMessage.Poll,
        TrainingMessage.Fetch,
        TrainingMessage.Part,
        TrainingMessage.Busy,
        TrainingMessage.Failed,
        TrainingMessage.Leave,
        TrainingMessage.Rejected,
        TrainingMessage.OtherData,
        TrainingMessage.Welcome,
        TrainingMessage.Task,
        TrainingMessage.Idle,
        TrainingMessage.Floats,
        TrainingMessage.Taken,
        TrainingMessage.Stale,
        TrainingMessage.JoinAgain,
        TrainingMessage.Finished {
  int MAX_TEXT_BYTES = 4_096;

  /** The endpoint by which they travel. */
  static String service(TrainingOptions options) {
    return "training." + options.job();
  }

  // Requests of a worker.

  /**
   * Let me take part; this is the job I know, perhaps with my {@linkplain DataDescription data}.
   */
  record Join(String description, int parameters) implements TrainingMessage {}

  /** The work place {@code lane} of mine is free. */
  record Poll(long term, int lane) implements TrainingMessage {}

  /**
   * Requests {@code count} entries of a vector of a version of the state.
   *
   * @param vector 0 for the parameters; 1 + i for the residual of shard i, or with a stateless
   *     codec for the optimizer's slot i
   * @param order of the answer's floats. Little-endian ones are a plain copy on common processors,
   *     but need a master that has accepted a {@link PeerMessage.Offer}
   */
  record Fetch(long term, long version, int vector, int from, int count, ByteOrder order)
      implements TrainingMessage {
    /** A request that all releases understand. */
    public Fetch(long term, long version, int vector, int from, int count) {
      this(term, version, vector, from, count, ByteOrder.BIG_ENDIAN);
    }
  }

  /** A part of a result of {@code total} bytes with this checksum: those from {@code from} on. */
  record Part(Work work, int from, int total, double lossSum, double weight, int crc, ByteArraySlice content)
      implements TrainingMessage {
    /** This message in an array made for it. */
    public byte[] encode(IntFunction<byte[]> array) {
      ByteWriter head = new ByteWriter();
      writeHead(head);
      return join(head, content, array);
    }

    /** Writes all but the content, which follows. */
    private void writeHead(ByteWriter out) {
      out.int8(VERSION).int8(PART);
      work.write(out);
      out.varint(from).varint(total).float64(lossSum).float64(weight).int32(crc);
      out.varint(content.length());
    }
  }

  /** Still at it. */
  record Busy(Work work) implements TrainingMessage {}

  /** This cannot be done here. */
  record Failed(Work work, String reason) implements TrainingMessage {}

  /** I stop working. */
  record Leave(long term) implements TrainingMessage {}

  // Answers of a master.

  /** You cannot take part: says why. */
  record Rejected(String reason) implements TrainingMessage {}

  /**
   * You cannot take part, since other workers have other data. Only for those that named theirs.
   */
  record OtherData(String reason) implements TrainingMessage {}

  record Welcome(long term) implements TrainingMessage {}

  /**
   * Do this from that version of the state.
   *
   * @param checkpoint true if the residual must be handed in too
   * @param exact true if that residual must be dense, whatever the codec
   * @param round if above 0, the result stays at the worker for this {@link PeerMessage.Round}
   * @param chained as in {@link ShardSumTree}, for that round
   */
  record Task(
      Work work, long version, boolean checkpoint, boolean exact, long round, boolean chained)
      implements TrainingMessage {
    /** A task that all releases understand. */
    Task(Work work, long version, boolean checkpoint) {
      this(work, version, checkpoint, false, 0, false);
    }
  }

  /** Nothing to do: ask again. */
  record Idle() implements TrainingMessage {}

  record Floats(ByteArraySlice content) implements TrainingMessage {
    private static final int MAX_HEAD_BYTES = 2 + 5;

    /** Writes the message up to its content of {@code bytes}. */
    public static ByteWriter head(int bytes) {
      return new ByteWriter(MAX_HEAD_BYTES).int8(VERSION).int8(FLOATS).varint(bytes);
    }

    /** The message with {@code count} of the entries of {@code vector}, in an array made for it. */
    public static byte[] encode(
        float[] vector, int from, int count, ByteOrder order, IntFunction<byte[]> array) {
      ByteWriter head = head(Float.BYTES * count);
      byte[] message = array.apply(head.size() + Float.BYTES * count);
      System.arraycopy(head.array(), 0, message, 0, head.size());
      new ByteArraySlice(message, head.size(), Float.BYTES * count).fromFloats(vector, from, order);
      return message;
    }
  }

  /** Go on. */
  record Taken() implements TrainingMessage {}

  /** That is no longer wanted: drop it and ask for work. */
  record Stale() implements TrainingMessage {}

  /** I do not know you, or not in this term: join again. */
  record JoinAgain() implements TrainingMessage {}

  /** The job is over. */
  record Finished() implements TrainingMessage {}

  /**
   * One computation.
   *
   * @param lane the worker's work place
   */
  record Work(long term, long step, int shard, int attempt, int lane) {
    /** The pseudo work under which a leaving worker uploads the residual before {@code step}. */
    public static Work handover(long term, long step, int shard) {
      return new Work(term, step, shard, Integer.MAX_VALUE, Integer.MAX_VALUE);
    }

    boolean isHandover() {
      return attempt == Integer.MAX_VALUE;
    }

    void write(ByteWriter out) {
      out.int64(term).varint(step).varint(shard).varint(attempt).varint(lane);
    }

    static Work read(ByteReader in) {
      return new Work(
          in.int64(),
          in.varint(),
          in.varint(Integer.MAX_VALUE, "shard"),
          in.varint(Integer.MAX_VALUE, "attempt"),
          in.varint(Integer.MAX_VALUE, "lane"));
    }
  }

  int VERSION = 2;
  int PART = 3;
  int FLOATS = 9;

  default byte[] encode() {
    ByteWriter out = new ByteWriter();
    if (this instanceof Part m) {
      m.writeHead(out);
      return write(m.content(), out).toByteArray();
    }
    out.int8(VERSION);
    if (this instanceof Join m) {
      out.int8(0).text(m.description()).varint(m.parameters());
    } else if (this instanceof Poll m) {
      out.int8(1).int64(m.term()).varint(m.lane());
    } else if (this instanceof Fetch m) {
      out.int8(m.order() == ByteOrder.BIG_ENDIAN ? 2 : 29);
out.int64(m.term()).varint(m.version()).varint(m.vector());
      out.varint(m.from()).varint(m.count());
    } else if (this instanceof Busy m) {
      out.int8(4);
      m.work().write(out);
    } else if (this instanceof Failed m) {
      out.int8(5);
      m.work().write(out);
      out.text(m.reason());
    } else if (this instanceof Welcome m) {
      out.int8(6).int64(m.term());
    } else if (this instanceof Task m) {
      out.int8(m.round() > 0 ? 32 : m.exact() ? 17 : 7);
      m.work().write(out);
      out.varint(m.version()).bool(m.checkpoint());
      if (m.round() > 0) {
        out.varint(m.round()).bool(m.chained());
      } else if (m.exact()) {
        out.bool(true).varint(0);
      }
    } else if (this instanceof Idle) {
      out.int8(8);
    } else if (this instanceof Floats m) {
      write(m.content(), out.int8(FLOATS).varint(m.content().length()));
    } else if (this instanceof Taken) {
      out.int8(10);
    } else if (this instanceof Stale) {
      out.int8(11);
    } else if (this instanceof JoinAgain) {
      out.int8(12);
    } else if (this instanceof Finished) {
      out.int8(13);
    } else if (this instanceof Leave m) {
      out.int8(15).int64(m.term());
    } else if (this instanceof Rejected m) {
      out.int8(14).text(m.reason());
    } else if (this instanceof OtherData m) {
      out.int8(16).text(m.reason());
    } else if (this instanceof PeerMessage m) {
      m.write(out);
    } else {
      throw new AssertionError("unhandled message " + this);
    }
    return out.toByteArray();
  }

  private static byte[] join(ByteWriter head, ByteArraySlice content, IntFunction<byte[]> array) {
    byte[] message = array.apply(head.size() + content.length());
    System.arraycopy(head.array(), 0, message, 0, head.size());
    System.arraycopy(content.array(), content.from(), message, head.size(), content.length());
    return message;
  }

  private static ByteWriter write(ByteArraySlice content, ByteWriter out) {
    return out.bytes(content.array(), content.from(), content.length());
  }

  static ByteArraySlice block(ByteReader in) {
    int length = in.count(1, "bytes");
    return new ByteArraySlice(in.array(), in.skip(length), length);
  }

  /**
   * Reads a message; long contents are not copied.
   *
   * @throws io.quorate.core.codec.MalformedException if it is none
   */
  static TrainingMessage decode(byte[] bytes) {
    ByteReader in = new ByteReader(bytes);
    in.expectVersion(VERSION, "training message");
    TrainingMessage message = read(in);
    in.expectEnd();
    return message;
  }

  private static TrainingMessage read(ByteReader in) {
    int kind = in.uint8();
    return switch (kind) {
      case 0 -> new Join(in.text(MAX_TEXT_BYTES, "description"), number(in));
      case 1 -> new Poll(in.int64(), number(in));
      case 2 -> new Fetch(in.int64(), in.varint(), number(in), number(in), number(in));
      case PART ->
          new Part(
              Work.read(in),
              number(in),
              number(in),
              in.float64(),
              in.float64(),
              in.int32(),
              block(in));
      case 4 -> new Busy(Work.read(in));
      case 5 -> new Failed(Work.read(in), in.text(MAX_TEXT_BYTES, "reason"));
      case 6 -> new Welcome(in.int64());
      case 7 -> new Task(Work.read(in), in.varint(), in.bool());
      case 8 -> new Idle();
      case FLOATS -> new Floats(block(in));
      case 10 -> new Taken();
      case 11 -> new Stale();
      case 12 -> new JoinAgain();
      case 13 -> new Finished();
      case 14 -> new Rejected(in.text(MAX_TEXT_BYTES, "reason"));
      case 15 -> new Leave(in.int64());
      case 16 -> new OtherData(in.text(MAX_TEXT_BYTES, "reason"));
      case 17 -> new Task(Work.read(in), in.varint(), in.bool(), in.bool(), in.varint(), false);
      case 32 -> new Task(Work.read(in), in.varint(), in.bool(), false, in.varint(), in.bool());
      case 29 ->
          new Fetch(
              in.int64(), in.varint(), number(in), number(in), number(in), ByteOrder.LITTLE_ENDIAN);
      default -> PeerMessage.read(kind, in);
    };
  }

  static int number(ByteReader in) {
    return in.varint(Integer.MAX_VALUE, "number");
  }
}
