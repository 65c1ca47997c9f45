package io.quorate.consensus.store.state;

import io.quorate.core.RefusedException;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.future.FailureInspector;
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
 */
public record TurnRequest(
    KeyFilter resource, int capacity, int size, long id, long waitedNanos, boolean patient) {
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
    /**
     * No line is kept, because the leader runs an older release: compete with the other callers.
     */
    COMPETE
  }

  public TurnRequest after(long newWaitedNanos) {
    return new TurnRequest(resource, capacity, size, id, newWaitedNanos, patient);
  }

  /** The same request for another resource. */
  public TurnRequest of(KeyFilter newResource) {
    return new TurnRequest(newResource, capacity, size, id, waitedNanos, patient);
  }

  /** Encodes a request to the store with the id {@code group}. */
  public byte[] request(ByteWriter out) {
    out.bool(resource.whole()).block(resource.bytes()).varint(capacity).varint(size);
    return out.int64(id).varint(waitedNanos).bool(patient).toByteArray();
  }

  public static TurnRequest read(ByteReader in) {
    boolean whole = in.bool();
    return new TurnRequest(
        new KeyFilter(in.block(), whole),
        in.varint(Integer.MAX_VALUE, "capacity"),
        in.varint(Integer.MAX_VALUE, "size"),
        in.int64(),
        in.varint(),
        in.bool());
  }

  /** Decodes the answer to a request, which may have failed with {@code error}. */
  public static Answer answer(byte[] bytes, Throwable error) {
    if (error != null) {
      return FailureInspector.cause(error) instanceof RefusedException
          ? Answer.COMPETE
          : Answer.AGAIN;
    }
    int answer = new ByteReader(bytes).uint8();
    return answer < Answer.values().length ? Answer.values()[answer] : Answer.COMPETE;
  }
}
