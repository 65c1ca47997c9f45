package io.quorate.consensus.store.state;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import java.time.Duration;

/**
 * A request to be notified when a resource is free. A resource is a key, or a number of keys that
 * share a prefix, and is free while enough of its keys have no value.
 *
 * @param resource the keys, of which at most {@code capacity} may have a value at a time
 * @param size the number of keys that the caller will write
 * @param id identifies the caller, which may repeat the request
 * @param waitedNanos the time since the caller's first request, which determines its place in the
 *     line
 * @param patient whether the caller waits for its turn; otherwise it is refused unless it is next
 * @param shortcut the answer that the caller accepts instead of {@link Answer#GO}, or {@code GO}
 */
public record TurnRequest(
    KeyFilter resource,
    int capacity,
    int size,
    long id,
    long waitedNanos,
    boolean patient,
    Answer shortcut) {
  /** After this time without an answer, the caller repeats the request, and keeps its place. */
  public static final Duration TIMEOUT = Duration.ofSeconds(20);

  /** The reply to a caller. */
  public enum Answer {
    /** The caller is next, and the resource may be free: it should write its keys now. */
    GO,
    /** The resource is taken, or others are waiting for it. */
    TAKEN,
    /** No leader is known, or the leader has changed: repeat the request. */
    AGAIN,
    /** No line is kept, as on a replica that has stopped: compete with the other callers. */
    COMPETE,
    /** As {@link #GO}, and the log allows a {@link CounterAddition}. */
    ADD,
    /** As {@link #GO}, but the caller must replace a {@link ReleasedValue}. */
    TAKE_OVER;

    /** Returns whether the caller has the turn, and must use or decline it. */
    public boolean isTurn() {
      return this == GO || this == ADD || this == TAKE_OVER;
    }

    static Answer of(int number, Answer ifUnknown) {
      return number < values().length ? values()[number] : ifUnknown;
    }
  }

  public TurnRequest(
      KeyFilter resource, int capacity, int size, long id, long waitedNanos, boolean patient) {
    this(resource, capacity, size, id, waitedNanos, patient, Answer.GO);
  }

  public TurnRequest after(long newWaitedNanos) {
    return new TurnRequest(resource, capacity, size, id, newWaitedNanos, patient, shortcut);
  }

  /** The same request for another resource. */
  public TurnRequest of(KeyFilter newResource) {
    return new TurnRequest(newResource, capacity, size, id, waitedNanos, patient, shortcut);
  }

  /** Encodes this request behind {@code out}. */
  public byte[] request(ByteWriter out) {
    out.bool(resource.whole()).block(resource.bytes()).varint(capacity).varint(size);
    out.int64(id).varint(waitedNanos).bool(patient);
    return (shortcut == Answer.GO ? out : out.int8(shortcut.ordinal())).toByteArray();
  }

  public static TurnRequest read(ByteReader in) {
    boolean whole = in.bool();
    return new TurnRequest(
        new KeyFilter(in.block(), whole),
        in.varint(Integer.MAX_VALUE, "capacity"),
        in.varint(Integer.MAX_VALUE, "size"),
        in.int64(),
        in.varint(),
        in.bool(),
        in.remaining() == 0 ? Answer.GO : Answer.of(in.uint8(), Answer.GO));
  }
}
