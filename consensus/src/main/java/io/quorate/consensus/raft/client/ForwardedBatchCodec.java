package io.quorate.consensus.raft.client;

import io.quorate.consensus.raft.CommandFailedException;
import io.quorate.consensus.raft.apply.LocalGroupConfig;
import io.quorate.consensus.raft.apply.ProposalCallback;
import io.quorate.consensus.raft.apply.SessionExpiredException;
import io.quorate.consensus.raft.core.Proposal;
import io.quorate.consensus.raft.core.RaftEntry;
import io.quorate.consensus.replica.FinalRefusalException;
import io.quorate.core.IndeterminateException;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.transport.Request;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiConsumer;

/**
 * Encodes batches of commands for a leader on another node, and the answers.
 *
 * <p>A request has the number of commands, then for each its kind, session, sequence and lowest
 * pending sequence (all but the first as varints), and the payload as a block. An answer has for
 * each command a status, the index as a varint, and the result as a block; then notes on details
 * that a status cannot express.
 */
public final class ForwardedBatchCodec {
  private static final int APPLIED = 0;
  private static final int REFUSED = 1;
  private static final int UNKNOWN = 2;
  private static final int EXPIRED = 3;
  private static final int MAX_NOTE_BYTES = 1_000;
  private static final int LARGE_BYTES = 1_024;
  private static final byte[] NOTHING = {};

  /** An estimate for the numbers before a command. */
  private static final int USUAL_HEAD_BYTES = 28;

  private ForwardedBatchCodec() {}

  public static void writeBatch(ByteWriter out, List<Proposal> batch) {
    int bytes = 0;
    for (Proposal proposal : batch) {
      bytes += USUAL_HEAD_BYTES + proposal.payload().length;
    }
    out.ensureRoom(bytes);
    out.varint(batch.size());
    for (Proposal proposal : batch) {
      out.int8(proposal.kind()).varint(proposal.session()).varint(proposal.sequence());
      out.varint(proposal.lowestPending()).block(proposal.payload());
    }
  }

  public static List<Proposal> readBatch(ByteReader in) {
    int count = in.count(5, "commands");
    List<Proposal> batch = new ArrayList<>(count);
    for (int i = 0; i < count; i++) {
      int kind = in.uint8();
      if (kind != RaftEntry.COMMAND && kind != RaftEntry.SESSION) {
        throw in.malformed("a forwarded entry of kind " + kind);
      }
      long session = in.varint();
      long sequence = in.varint();
      long lowestPending = in.varint();
      if (lowestPending > sequence) {
        throw in.malformed("lowest pending " + lowestPending + " behind " + sequence);
      }
      batch.add(new Proposal(kind, session, sequence, lowestPending, in.block()));
    }
    return batch;
  }

  /**
   * The place of a batch among the commands of its sender.
   *
   * @param session 0 for a batch that opens a session
   * @param hasOldest whether the batch contains the oldest pending command of the session
   */
  public record Position(int count, long session, boolean hasOldest) {}

  /** Reads the position of the batch in {@code request}, which is not consumed. */
  public static Position position(ByteReader request) {
    ByteReader in = new ByteReader(request.array(), request.position(), request.remaining());
    int count = in.count(5, "commands");
    long session = 0;
    boolean hasOldest = false;
    for (int i = 0; i < count && !hasOldest; i++) {
      in.uint8();
      session = in.varint();
      long sequence = in.varint();
      hasOldest = sequence == in.varint();
      in.skip(in.varint(in.remaining(), "command"));
    }
    return new Position(count, session, hasOldest);
  }

  /**
   * Passes the decodable commands of a batch to {@code log}, and rejects the others permanently: in
   * the log they would stop every node that cannot decode them.
   */
  public static <R> void admit(
      List<Proposal> batch,
      List<ProposalCallback<R>> completions,
      LocalGroupConfig<?, R> group,
      BiConsumer<List<Proposal>, List<ProposalCallback<R>>> log) {
    List<Proposal> readable = new ArrayList<>(batch.size());
    List<ProposalCallback<R>> waiting = new ArrayList<>(batch.size());
    for (int i = 0; i < batch.size(); i++) {
      try {
        if (batch.get(i).kind() == RaftEntry.COMMAND) {
          group.checkCommand(new ByteReader(batch.get(i).payload()));
        }
        readable.add(batch.get(i));
        waiting.add(completions.get(i));
      } catch (RuntimeException e) {
        completions
            .get(i)
            .ended(new RefusedException("the leader's codec cannot read the command: " + e, e));
      }
    }
    if (!readable.isEmpty()) {
      log.accept(readable, waiting);
    }
  }

  /** Collects the outcomes of a batch, and answers when it is complete. */
  public static final class Answer<R> {
    private final Request request;
    private final Codec<R> codec;
    private final byte[][] outcomes;
    private final Note[] notes;
    private final AtomicInteger missing;
    private final AtomicInteger refused = new AtomicInteger();

    public Answer(Request request, Codec<R> codec, int count) {
      this.request = request;
      this.codec = codec;
      this.outcomes = new byte[count][];
      this.notes = new Note[count];
      this.missing = new AtomicInteger(count);
    }

    public List<ProposalCallback<R>> completions() {
      List<ProposalCallback<R>> completions = new ArrayList<>(outcomes.length);
      for (int i = 0; i < outcomes.length; i++) {
        completions.add(new One(i));
      }
      return completions;
    }

    private void set(int i, byte[] outcome, Note note) {
      outcomes[i] = outcome;
      notes[i] = note;
      // The counter makes all outcomes visible to the thread that adds the last one.
      if (missing.decrementAndGet() == 0) {
        respond();
      }
    }

    /** Refuses one command; if all are refused, the caller gets the reason. */
    private void refuse(int i, String why) {
      outcomes[i] = new byte[] {REFUSED};
      refused.incrementAndGet();
      if (missing.decrementAndGet() == 0) {
        if (refused.get() == outcomes.length) {
          request.refuse(why);
        } else {
          respond();
        }
      }
    }

    private void respond() {
      try {
        request.respond(toByteArray());
      } catch (IllegalArgumentException e) {
        // The answer exceeds the limit of a message: replaces the large results with notes.
        leaveOutLarge();
        request.respond(toByteArray());
      }
    }

    private byte[] toByteArray() {
      ByteWriter out = new ByteWriter();
      for (byte[] one : outcomes) {
        out.bytes(one);
      }
      writeNotes(out, notes);
      return out.toByteArray();
    }

    private void leaveOutLarge() {
      for (int i = 0; i < outcomes.length; i++) {
        if (outcomes[i].length > LARGE_BYTES) {
          notes[i] =
              new Note(
                  Note.UNKNOWN,
                  "applied, but its result of "
                      + outcomes[i].length
                      + " bytes is too large to send");
          outcomes[i] = new byte[] {REFUSED};
        }
      }
    }

    private final class One implements ProposalCallback<R> {
      private final int at;

      One(int at) {
        this.at = at;
      }

      @Override
      public void applied(long index, R result) {
        byte[] bytes = NOTHING;
        if (result != null) {
          try {
            bytes = codec.encode(result);
          } catch (RuntimeException e) {
            ended(
                new IndeterminateException(
                    "applied, but the codec cannot write its result: " + e, e));
            return;
          }
        }
        ByteWriter out = new ByteWriter().int8(APPLIED).varint(index).block(bytes);
        set(at, out.toByteArray(), result == null ? new Note(Note.NULL, "") : null);
      }

      @Override
      public void failed(OperationException cause) {
        if (cause instanceof SessionExpiredException) {
          set(at, new byte[] {EXPIRED}, null);
        } else if (cause.mayHaveTakenEffect()) {
          set(at, new byte[] {UNKNOWN}, null);
        } else {
          refuse(at, cause.getMessage());
        }
      }

      @Override
      public void ended(OperationException cause) {
        int kind =
            cause instanceof CommandFailedException
                ? Note.FAILED
                : cause.mayHaveTakenEffect() ? Note.UNKNOWN : Note.REFUSED;
        set(at, new ByteWriter().int8(REFUSED).toByteArray(), new Note(kind, cause.getMessage()));
      }
    }
  }

  /** Passes the outcomes in {@code answer} to the completions; calls users' codecs. */
  public static <R> void tell(
      byte[] answer,
      Codec<R> codec,
      List<Proposal> batch,
      List<? extends ProposalCallback<R>> completions) {
    try {
      readAnswer(new ByteReader(answer), codec, batch, completions);
    } catch (MalformedException e) {
      // The answer may come from a newer release. No outcome was passed on yet, and a retry would
      // not help.
      IndeterminateException unknown =
          new IndeterminateException("the leader's answer is not readable: " + e.getMessage(), e);
      completions.forEach(completion -> completion.ended(unknown));
    }
  }

  /** Passes the outcomes in the answer of the leader's node to the completions. */
  public static <R> void readAnswer(
      ByteReader in,
      Codec<R> codec,
      List<Proposal> batch,
      List<? extends ProposalCallback<R>> completions) {
    byte[][] results = new byte[batch.size()][];
    long[] indexes = new long[batch.size()];
    OperationException[] failures = new OperationException[batch.size()];
    for (int i = 0; i < batch.size(); i++) {
      int status = in.uint8();
      if (status == APPLIED) {
        indexes[i] = in.varint();
        results[i] = in.block();
      } else {
        failures[i] = failure(in, status, batch.get(i));
      }
    }
    Note[] notes = readNotes(in, batch.size());
    for (int i = 0; i < batch.size(); i++) {
      ProposalCallback<R> completion = completions.get(i);
      Note note = notes[i];
      if (note != null && note.kind != Note.NULL) {
        completion.ended(note.failure());
      } else if (failures[i] != null) {
        completion.failed(failures[i]);
      } else if (note != null || batch.get(i).kind() != RaftEntry.COMMAND) {
        completion.applied(indexes[i], null);
      } else {
        applied(codec, results[i], indexes[i], completion);
      }
    }
  }

  private static OperationException failure(ByteReader in, int status, Proposal proposal) {
    return switch (status) {
      case REFUSED -> new RefusedException("refused by the leader");
      case UNKNOWN -> new IndeterminateException("the leader lost its leadership");
      case EXPIRED -> new SessionExpiredException(proposal.session());
      default -> throw in.malformed("a status of " + status);
    };
  }

  private static <R> void applied(
      Codec<R> codec, byte[] bytes, long index, ProposalCallback<R> completion) {
    R result;
    try {
      result = codec.decode(bytes);
    } catch (RuntimeException e) {
      completion.ended(
          new IndeterminateException("applied, but the codec cannot read its result: " + e, e));
      return;
    }
    completion.applied(index, result);
  }

  /**
   * Details that a status cannot express. They follow the statuses, where released nodes ignore
   * them: a count, then for each note the command's index as a varint, a kind and a text.
   */
  private record Note(int kind, String text) {
    /** The result is null. */
    static final int NULL = 0;

    /** The state machine has thrown an exception. */
    static final int FAILED = 1;

    /** Refused, and a retry would not help. */
    static final int REFUSED = 2;

    /** Possibly applied; the result is not available. */
    static final int UNKNOWN = 3;

    OperationException failure() {
      return switch (kind) {
        case FAILED -> new CommandFailedException(text, null);
        case REFUSED -> new FinalRefusalException(text);
        default -> new IndeterminateException(text);
      };
    }
  }

  private static void writeNotes(ByteWriter out, Note[] notes) {
    int count = 0;
    for (Note note : notes) {
      count += note == null ? 0 : 1;
    }
    if (count == 0) {
      return;
    }
    out.varint(count);
    for (int i = 0; i < notes.length; i++) {
      if (notes[i] != null) {
        // Supports any characters in the messages of users' exceptions.
        byte[] text = notes[i].text.getBytes(StandardCharsets.UTF_8);
        out.varint(i).int8(notes[i].kind);
        out.block(text.length <= MAX_NOTE_BYTES ? text : Arrays.copyOf(text, MAX_NOTE_BYTES));
      }
    }
  }

  private static Note[] readNotes(ByteReader in, int commands) {
    Note[] notes = new Note[commands];
    int count = in.remaining() == 0 ? 0 : in.count(3, "notes");
    for (int i = 0; i < count; i++) {
      int at = in.varint(commands - 1, "place of a note");
      notes[at] = new Note(in.uint8(), new String(in.block(), StandardCharsets.UTF_8));
    }
    return notes;
  }
}
