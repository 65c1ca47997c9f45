package io.quorate.replication.parameters;

import io.quorate.core.argument.ArgumentBounds;
import java.time.Duration;
import java.util.List;

/**
 * The tables of a job, and the resources that a node provides for them.
 *
 * @param tables the same on all nodes; at least one
 * @param directory for rows that do not fit into memory and for snapshots, below the node's data
 *     directory
 * @param memoryBytes heap for the rows of this node; 0 for a node without rows, else at least 1
 *     MiB. Further rows are on disk, and take 21 bytes of memory each
 * @param copies the number of nodes that have each row; with one, the death of a node sets the job
 *     back to its newest checkpoint. The same on all nodes; 1 to 8
 * @param servers the number of nodes with rows required before the first step; at least 1
 * @param slots the number of parts of the key space. A part moves as a whole, and several must fit
 *     into memory. The same on all nodes for the whole life of the job; a power of two from 2 to
 *     65,536
 * @param silence the time after which a paused or disconnected node loses its rows to others; a
 *     node whose process has ended loses them at once; at least 200 ms
 */
public record ParameterOptions(
    List<ParameterTable> tables,
    String directory,
    long memoryBytes,
    int copies,
    int servers,
    int slots,
    Duration silence) {
  public ParameterOptions {
    tables = List.copyOf(tables);
    ArgumentBounds.requireRange("tables", tables.size(), 1, 1_000);
    ArgumentBounds.requireRange("copies", copies, 1, 8);
    ArgumentBounds.requireRange("servers", servers, 1, 10_000);
    ArgumentBounds.requireRange("slots", slots, 2, 1 << 16);
    if (Integer.bitCount(slots) != 1) {
      throw new IllegalArgumentException("slots must be a power of two, was " + slots);
    }
    if (memoryBytes != 0 && memoryBytes < 1 << 20) {
      throw new IllegalArgumentException(
          "memoryBytes must be 0 or at least " + (1 << 20) + ", was " + memoryBytes);
    }
    if (silence.toMillis() < 200) {
      throw new IllegalArgumentException("silence must be at least 200 ms, was " + silence);
    }
  }

  /**
   * Defaults: 64 MiB for rows, the directory {@code parameters}, two copies on at least two nodes,
   * 256 slots, and a silence of five seconds.
   */
  public static ParameterOptions of(ParameterTable... tables) {
    return new ParameterOptions(
        List.of(tables), "parameters", 64 << 20, 2, 2, 256, Duration.ofSeconds(5));
  }

  public ParameterOptions withDirectory(String directory) {
    return new ParameterOptions(tables, directory, memoryBytes, copies, servers, slots, silence);
  }

  public ParameterOptions withMemoryBytes(long memoryBytes) {
    return new ParameterOptions(tables, directory, memoryBytes, copies, servers, slots, silence);
  }

  public ParameterOptions withCopies(int copies) {
    return new ParameterOptions(tables, directory, memoryBytes, copies, servers, slots, silence);
  }

  public ParameterOptions withServers(int servers) {
    return new ParameterOptions(tables, directory, memoryBytes, copies, servers, slots, silence);
  }

  public ParameterOptions withSlots(int slots) {
    return new ParameterOptions(tables, directory, memoryBytes, copies, servers, slots, silence);
  }

  public ParameterOptions withSilence(Duration silence) {
    return new ParameterOptions(tables, directory, memoryBytes, copies, servers, slots, silence);
  }
}
