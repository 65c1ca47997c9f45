package io.quorate.replication.training.core;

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
 *  int8    kind      as in TrainingMessageCodec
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
  record Part(
      Work work,
      int from,
      int total,
      double lossSum,
      double weight,
      int crc,
      ByteArraySlice content)
      implements TrainingMessage {
    /** This message in an array made for it. */
    public byte[] encode(IntFunction<byte[]> array) {
      ByteWriter head = new ByteWriter();
      writeHead(head);
      return join(head, content, array);
    }

    /** Writes all but the content, which follows. */
    private void writeHead(ByteWriter out) {
      TrainingMessageCodec.WORK.write(out.int8(VERSION).int8(PART), work);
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

    public PeerMessage.Round roundId() {
      return new PeerMessage.Round(work.term(), work.step(), round);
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
  }

  int VERSION = 2;
  int PART = 3;
  int FLOATS = 9;

  default byte[] encode() {
    return TrainingMessageCodec.INSTANCE.encode(this);
  }

  private static byte[] join(ByteWriter head, ByteArraySlice content, IntFunction<byte[]> array) {
    byte[] message = array.apply(head.size() + content.length());
    System.arraycopy(head.array(), 0, message, 0, head.size());
    System.arraycopy(content.array(), content.from(), message, head.size(), content.length());
    return message;
  }

  /**
   * Reads a message; long contents are not copied.
   *
   * @throws io.quorate.core.codec.MalformedException if it is none
   */
  static TrainingMessage decode(byte[] bytes) {
    return TrainingMessageCodec.INSTANCE.decode(bytes);
  }
}
