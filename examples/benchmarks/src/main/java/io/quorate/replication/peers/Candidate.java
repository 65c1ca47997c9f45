package io.quorate.replication.peers;

import java.nio.file.Path;
import java.util.concurrent.CompletionStage;

/** Three members in this JVM that talk over loopback, and a replicated map on them. */
public interface Candidate extends AutoCloseable {
  /** Starts a product: {@code forced} for the quorum store, or {@code hazelcast}. */
  static Candidate start(String product, Path directory) throws Exception {
    return switch (product) {
      case "forced" -> new Ours(directory);
      case "hazelcast" -> new HazelcastMap();
      default -> throw new IllegalArgumentException("unknown product " + product);
    };
  }

  /** Writes through the member that {@code operation} chooses. */
  CompletionStage<?> put(int operation, String key, byte[] value);

  CompletionStage<?> get(int operation, String key);

  @Override
  void close();
}
