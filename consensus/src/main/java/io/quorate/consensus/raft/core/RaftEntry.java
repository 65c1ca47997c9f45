package io.quorate.consensus.raft.core;

import static io.quorate.core.codec.ByteWriter.varintBytes;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/**
 * One entry of the replicated log: a slice of an encoded array that adjacent entries share.
 *
 * <p>The encoding is the same on the wire and on disk, so a follower never re-encodes received
 * entries.
 *
 * <pre>
 * bytes  field
 * 1-4    length of all that follows, a varint
 * 1      kind
 * 1-9    term, a varint
 * 1-9    log time in milliseconds, a varint
 * 1-9    session, a varint; 0 for none            (commands only)
 * 1-9    sequence within the session, a varint    (only with a session)
 * 1-9    sequence minus the lowest not yet answered, a varint   (only with a session)
 * rest   payload
 * </pre>
 */
public final class RaftEntry {
  /** A no-op entry, which marks the start of a term or advances the log time. */
  static final int NOOP = 0;

  /** A command for the state machine. */
  public static final int COMMAND = 1;

  /** The voters and learners from this entry on. */
  static final int CONFIGURATION = 2;

  /**
   * Opens the session whose id is this entry's index. The payload is the time-out of all sessions
   * in milliseconds, and the owner, both as varints. Earlier releases omit and ignore one or both.
   */
  public static final int SESSION = 3;

  /** A piece of a state that replaces the present one. Releases up to 0f55ed9e refuse it. */
  public static final int IMPORT = 4;

  /** Moves a store's versions above those of all archives up to 0f55ed9e, which cannot read it. */
  public static final int RAISE_VERSIONS = 5;

  private static final int MIN_BYTES = 4;

  /** The largest size of the fields before the payload. */
  static final int MAX_HEADER_BYTES = 50;

  public final int kind;
  public final long term;
  public final long timeMillis;
  public final long session;
  public final long sequence;
  public final long lowestPending;
  final byte[] array;
  final int from;
  final int length;
  final int payloadFrom;

  private RaftEntry(byte[] array, int from, ByteReader in) {
    int body = in.varint(in.remaining(), "entry length");
    int bodyFrom = in.position();
    this.array = array;
    this.from = from;
    this.length = bodyFrom - from + body;
    this.kind = in.uint8();
    if (kind > RAISE_VERSIONS) {
      throw in.malformed("an entry of kind " + kind);
    }
    this.term = in.varint();
    this.timeMillis = in.varint();
    this.session = kind == COMMAND ? in.varint() : 0;
    this.sequence = session == 0 ? 0 : in.varint();
    this.lowestPending = session == 0 ? 0 : sequence - in.varint();
    this.payloadFrom = in.position();
    if (payloadFrom - bodyFrom > body || lowestPending < 0) {
      throw in.malformed("an entry whose header does not fit it");
    }
    in.skip(body - (payloadFrom - bodyFrom));
  }

  /** Encodes {@code proposal} at the end of {@code out}, whose array must have room for it. */
  private RaftEntry(Proposal proposal, long term, long timeMillis, ByteWriter out) {
    this.kind = proposal.kind();
    this.term = term;
    this.timeMillis = timeMillis;
    this.session = kind == COMMAND ? proposal.session() : 0;
    this.sequence = session == 0 ? 0 : proposal.sequence();
    this.lowestPending = session == 0 ? 0 : proposal.lowestPending();
    this.from = out.size();
    out.varint(bodyBytes(proposal, term, timeMillis)).int8(kind).varint(term).varint(timeMillis);
    if (kind == COMMAND) {
      out.varint(session);
    }
    if (session != 0) {
      out.varint(sequence).varint(sequence - lowestPending);
    }
    this.payloadFrom = out.size();
    this.length = out.bytes(proposal.payload()).size() - from;
    this.array = out.array();
  }

  private static int bodyBytes(Proposal proposal, long term, long timeMillis) {
    int bytes = 1 + varintBytes(term) + varintBytes(timeMillis) + proposal.payload().length;
    if (proposal.kind() == COMMAND) {
      bytes += varintBytes(proposal.session());
      if (proposal.session() != 0) {
        bytes += varintBytes(proposal.sequence());
        bytes += varintBytes(proposal.sequence() - proposal.lowestPending());
      }
    }
    return bytes;
  }

  int payloadLength() {
    return from + length - payloadFrom;
  }

  byte[] payload() {
    return payloadReader().bytes(payloadLength());
  }

  public ByteReader payloadReader() {
    return new ByteReader(array, payloadFrom, payloadLength());
  }

  /** Resets {@code reused} to the payload, and returns it. */
  public ByteReader payloadReader(ByteReader reused) {
    return reused.reset(array, payloadFrom, payloadLength());
  }

  /** The entry that {@code proposal} becomes in {@code term}. */
  public static RaftEntry of(Proposal proposal, long term, long timeMillis) {
    return encode(List.of(proposal), term, timeMillis, 0).get(0);
  }

  /**
   * Encodes a batch into one array that all of its entries share.
   *
   * @param headBytes room before the first entry, see {@link #behind}
   */
  static List<RaftEntry> encode(List<Proposal> batch, long term, long timeMillis, int headBytes) {
    int total = headBytes;
    for (int i = 0; i < batch.size(); i++) {
      int body = bodyBytes(batch.get(i), term, timeMillis);
      total += varintBytes(body) + body;
    }
    ByteWriter out = new ByteWriter(total);
    out.reserve(headBytes);
    List<RaftEntry> entries = new ArrayList<>(batch.size());
    for (int i = 0; i < batch.size(); i++) {
      entries.add(new RaftEntry(batch.get(i), term, timeMillis, out));
    }
    return entries;
  }

  /** The encoded bytes of {@code entries}. */
  public static long bytes(List<RaftEntry> entries) {
    long bytes = 0;
    for (int i = 0; i < entries.size(); i++) {
      bytes += entries.get(i).length;
    }
    return bytes;
  }

  /** The first of {@code entries} that fit into {@code maxBytes}; at least one. */
  public static List<RaftEntry> prefix(List<RaftEntry> entries, long maxBytes) {
    long bytes = 0;
    for (int i = 0; i < entries.size(); i++) {
      bytes += entries.get(i).length;
      if (bytes > maxBytes && i > 0) {
        return entries.subList(0, i);
      }
    }
    return entries;
  }

  /** Writes the number of entries, then the entries. */
  static void writeAll(ByteWriter out, List<RaftEntry> entries) {
    out.varint(entries.size());
    copy(pieces(entries), out);
  }

  /**
   * Returns {@code head}, the number of entries and the entries, in an array without spare room. A
   * whole batch with unused room of exactly this size before it is not copied.
   */
  public static byte[] behind(ByteWriter head, List<RaftEntry> entries) {
    List<ByteBuffer> pieces = piecesBehind(head, entries);
    if (pieces.size() == 2 && hasUnusedRoom(pieces.get(1), head.size())) {
      System.arraycopy(head.array(), 0, pieces.get(1).array(), 0, head.size());
      return pieces.get(1).array();
    }
    int size = 0;
    for (ByteBuffer piece : pieces) {
      size += piece.remaining();
    }
    ByteWriter out = new ByteWriter(size);
    copy(pieces, out);
    return out.array();
  }

  /** No entry and no head consists of zeros, so zeros are unused. */
  private static boolean hasUnusedRoom(ByteBuffer piece, int bytes) {
    boolean unused = piece.position() == bytes && piece.limit() == piece.capacity();
    for (int i = 0; unused && i < bytes; i++) {
      unused = piece.array()[i] == 0;
    }
    return unused;
  }

  private static void copy(List<ByteBuffer> pieces, ByteWriter out) {
    for (ByteBuffer piece : pieces) {
      out.bytes(piece.array(), piece.position(), piece.remaining());
    }
  }

  /**
   * Returns the same encoding as slices, without copying: the contents of {@code head}, which must
   * not be modified afterwards, then the number of entries and the entries.
   */
  static List<ByteBuffer> piecesBehind(ByteWriter head, List<RaftEntry> entries) {
    head.varint(entries.size());
    List<ByteBuffer> pieces = new ArrayList<>();
    pieces.add(ByteBuffer.wrap(head.array(), 0, head.size()));
    pieces.addAll(pieces(entries));
    return pieces;
  }

  /** Returns the slices that hold the entries. Adjacent entries in one array form one slice. */
  private static List<ByteBuffer> pieces(List<RaftEntry> entries) {
    List<ByteBuffer> pieces = new ArrayList<>();
    int i = 0;
    while (i < entries.size()) {
      RaftEntry first = entries.get(i);
      int end = first.from + first.length;
      i++;
      while (i < entries.size()
          && entries.get(i).array == first.array
          && entries.get(i).from == end) {
        end += entries.get(i).length;
        i++;
      }
      pieces.add(ByteBuffer.wrap(first.array, first.from, end - first.from));
    }
    return pieces;
  }

  /** Reads the output of {@link #writeAll}; the entries alias the reader's array. */
  static List<RaftEntry> readAll(ByteReader in) {
    int count = in.count(MIN_BYTES, "entries");
    List<RaftEntry> entries = new ArrayList<>(count);
    for (int i = 0; i < count; i++) {
      entries.add(new RaftEntry(in.array(), in.position(), in));
    }
    return entries;
  }
}
