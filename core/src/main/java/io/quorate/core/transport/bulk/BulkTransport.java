package io.quorate.core.transport.bulk;

import io.quorate.core.NodeId;
import io.quorate.core.transport.Request;
import java.lang.foreign.MemorySegment;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/**
 * A transport that carries large answers on several further connections, with threads of their own.
 * The connections have the port, the TLS, the identity check and the rights of all others. An
 * answer travels from one buffer to another without an array on the heap. Thread-safe.
 */
public interface BulkTransport {
  /** The largest request. */
  int MAX_REQUEST_BYTES = 1_024;

  /** A request from {@link #fetch}, as the handler of its service receives it. */
  interface BulkRequest extends Request {
    /**
     * Answers with the content of {@code buffer}.
     *
     * @return completes on any thread once the buffer is no longer read, even if it was not sent
     */
    CompletableFuture<Void> respond(MemorySegment buffer);
  }

  /** Returns whether there is an ordinary TCP connection to {@code peer}, as a fetch needs it. */
  boolean reaches(NodeId peer);

  /**
   * Sends a request that has no effect, and writes the answer to the beginning of {@code into}.
   *
   * @return the length of the answer. Completes on any thread once {@code into} is no longer
   *     written. Fails with {@link io.quorate.core.RefusedException}, also if the answer is too
   *     long
   */
  CompletableFuture<Integer> fetch(
      NodeId peer, String service, byte[] request, MemorySegment into, Duration timeout);
}
