package io.quorate.benchmarks.features;

import io.quorate.core.pubsub.TypedTopic;
import java.nio.ByteBuffer;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReferenceArray;

/** Keeps 64 messages on their way to one listener. Each message begins with its caller's number. */
final class ListenerLoad {
  private static final int CALLERS = 64;

  private final AtomicReferenceArray<CompletableFuture<Void>> handled =
      new AtomicReferenceArray<>(CALLERS);

  /** The work of the listener. */
  void handle(byte[] payload) {
    handled.get(ByteBuffer.wrap(payload).getInt()).complete(null);
  }

  /** A call ends when its message is stored, and the listener has had it. */
  Turns.Contender through(TypedTopic<byte[]> topic, int bytes, Turns turns) {
    return turns.inFlight(
        CALLERS,
        () -> 0,
        caller -> {
          CompletableFuture<Void> arrival = new CompletableFuture<>();
          handled.set(caller, arrival);
          byte[] payload = ByteBuffer.allocate(bytes).putInt(caller).array();
          return topic.publish(payload).thenCompose(_ -> arrival);
        });
  }
}
