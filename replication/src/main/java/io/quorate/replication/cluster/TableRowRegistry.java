package io.quorate.replication.cluster;

import io.quorate.core.Environment;
import io.quorate.core.Registration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;

/**
 * The open embedding tables of one node, from which its checkpoint stores take the rows for their
 * archives. Thread-safe.
 */
public final class TableRowRegistry {
  /** The rows of one checkpoint, in parts that fit into memory. Only the tables interpret them. */
  public interface Parts {
    int count();

    /** Reads a part. Call this once for each wanted part, in ascending order and one at a time. */
    CompletableFuture<byte[]> read(int part);
  }

  /** The tables of one job. */
  public interface Source {
    /** Finds the rows of {@code snapshot} on the nodes. The caller must read all parts. */
    CompletableFuture<Parts> open(String snapshot);
  }

  /** The archive of one checkpoint store. */
  public interface Archive {
    /** Finds the rows of a checkpoint; empty if the archive lacks it, or has it without rows. */
    CompletableFuture<Optional<Parts>> open(String checkpointId);
  }

  private final Map<String, Source> sources = new ConcurrentSkipListMap<>();

  private TableRowRegistry() {}

  public static TableRowRegistry of(Environment environment) {
    return environment.shared(TableRowRegistry.class, TableRowRegistry::new);
  }

  public Registration add(String job, Source source) {
    sources.put(job, source);
    return () -> sources.remove(job, source);
  }

  public Optional<Source> sourceOf(String job) {
    return Optional.ofNullable(sources.get(job));
  }
}
