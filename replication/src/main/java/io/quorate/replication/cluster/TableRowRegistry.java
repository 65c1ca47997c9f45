package io.quorate.replication.cluster;

import io.quorate.core.Environment;
import io.quorate.core.Registration;
import java.util.List;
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
    /**
     * Finds the rows of {@code snapshot} on the nodes. The caller must read all parts.
     *
     * @param onProgress called on any thread, whenever a node reports that it is reading its files
     */
    CompletableFuture<Parts> open(String snapshot, Runnable onProgress);
  }

  /** A node's claim to an upload. Of several nodes, the one with the last constant uploads. */
  public enum Claim {
    HAS_COPY,
    HAS_SAVED,
    IS_SENDING
  }

  /** An upload of rows that is running or waiting. */
  public record Upload(String snapshot, Claim claim) {}

  /**
   * The uploads of one job on one node.
   *
   * @param uploads empty if they stall or keep failing
   * @param isClosing true while a closing node may still save and upload the job's last checkpoint
   */
  public record Backlog(List<Upload> uploads, boolean isClosing) {
    public Backlog {
      uploads = List.copyOf(uploads);
    }
  }

  /** The upload of another node that can make an upload of this node unnecessary. */
  public enum Rival {
    NONE,
    NEWER_SNAPSHOT,
    SAME_SNAPSHOT
  }

  /** The other nodes with the tables of one job. */
  public interface Peers {
    /** Asks the nodes for their uploads. A node that does not answer has none. */
    CompletableFuture<Rival> rivalOf(Upload own);
  }

  /** The open tables of one job. */
  public record Tables(Source source, Peers peers) {}

  /** The archive of one checkpoint store. */
  public interface Archive {
    /**
     * Finds the rows of a checkpoint; empty if the archive lacks it, or has it without rows or with
     * other {@code metadata}. Damaged and missing objects fail this call and those of the result
     * with a {@code StorageException} whose problem is {@code DAMAGED}.
     */
    CompletableFuture<Optional<Parts>> open(String checkpointId, Map<String, String> metadata);

    /**
     * Downloads the dense part of the newest checkpoint of {@code job} that is older than {@code
     * checkpointId} and has rows, and returns its id. Skips damaged dense parts, but does not read
     * the rows.
     */
    CompletableFuture<Optional<String>> fetchPrevious(String checkpointId, String job);

    CompletableFuture<Backlog> backlogOf(String job);
  }

  private final Map<String, Tables> open = new ConcurrentSkipListMap<>();

  private TableRowRegistry() {}

  public static TableRowRegistry of(Environment environment) {
    return environment.shared(TableRowRegistry.class, TableRowRegistry::new);
  }

  public Registration add(String job, Source source, Peers peers) {
    Tables tables = new Tables(source, peers);
    open.put(job, tables);
    return () -> open.remove(job, tables);
  }

  public Optional<Tables> tablesOf(String job) {
    return Optional.ofNullable(open.get(job));
  }
}
