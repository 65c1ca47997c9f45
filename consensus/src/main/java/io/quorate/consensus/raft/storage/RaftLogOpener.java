package io.quorate.consensus.raft.storage;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.Metrics;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.storage.CorruptionException;
import io.quorate.core.wal.LogicalLog;
import io.quorate.core.wal.WalOptions;
import io.quorate.core.wal.WriteAheadLog;
import java.util.List;
import java.util.OptionalLong;
import java.util.SortedSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Opens the log of a node, and repairs damage if repair is enabled. */
public final class RaftLogOpener {
  private static final Logger log = LoggerFactory.getLogger(RaftLogOpener.class);
  private static final long CHECKED_BYTES = 1 << 20;

  private final Environment environment;
  private final WalOptions walOptions;
  private final boolean repair;
  private final EventLoop loop;
  private final Executor blocking;
  private final Home home;
  private final Metrics.Counter repairs;

  /**
   * An open log.
   *
   * @param birth the directory id of this node
   * @param fetching the groups that must fetch their former data from other nodes
   * @param recovering the groups that have {@link ForcedRecoveryMarkers}
   */
  public record Opened(
      WriteAheadLog log, long birth, SortedSet<String> fetching, List<String> recovering) {}

  private record Found(String directory, SortedSet<String> fetching, List<String> recovering) {}

  public RaftLogOpener(
      Environment environment,
      WalOptions walOptions,
      boolean repair,
      EventLoop loop,
      Executor blocking) {
    this.environment = environment;
    this.walOptions = walOptions;
    this.repair = repair;
    this.loop = loop;
    this.blocking = blocking;
    this.home = new Home(environment.storage());
    environment
        .metrics()
        .describe(
            "raft_repairs_total", "Damaged logs or snapshots that were set aside at the start.");
    this.repairs = environment.metrics().counter("raft_repairs_total");
  }

  /**
   * Completes on the loop, unless the loop has closed by then; fails with the reason if the log
   * cannot be opened.
   */
  public CompletableFuture<Opened> run() {
    return open(repair);
  }

  private CompletableFuture<Opened> open(boolean repair) {
    return CompletableFuture.supplyAsync(() -> found(repair), blocking)
        .thenComposeAsync(found -> openLog(found, repair), loop)
        .handleAsync(
            (opened, error) -> {
              Throwable cause = FailureInspector.cause(error);
              if (cause instanceof CorruptionException damage && repair) {
                return openAnew(damage);
              }
              return cause == null
                  ? CompletableFuture.completedFuture(opened)
                  : CompletableFuture.<Opened>failedFuture(cause);
            },
            loop)
        .thenCompose(next -> next);
  }

  private Found found(boolean repair) {
    if (repair) {
      home.checkSnapshots();
    }
    return new Found(
        home.log(), home.fetching(), new ForcedRecoveryMarkers(environment.storage()).groups());
  }

  private CompletableFuture<Opened> openLog(Found found, boolean repair) {
    return WriteAheadLog.open(environment, found.directory(), loop, walOptions)
        .thenComposeAsync(
            opened -> repair ? checkBatchFiles(opened) : CompletableFuture.completedFuture(opened),
            loop)
        .thenApplyAsync(
            opened -> new Opened(opened, birth(opened), found.fetching(), found.recovering()),
            blocking)
        .thenApplyAsync(opened -> opened, loop);
  }

  /** Reads the units to which the log refers. Closes the log if that fails. */
  private CompletableFuture<WriteAheadLog> checkBatchFiles(WriteAheadLog opened) {
    CompletableFuture<Void> all = CompletableFuture.completedFuture(null);
    for (long id : opened.logIds()) {
      LogicalLog units = opened.log(id);
      all = all.thenComposeAsync(_ -> checkBatchFiles(units, units.firstIndex()), loop);
    }
    return all.thenApply(_ -> opened)
        .exceptionallyCompose(
            failure -> opened.shutdown().thenCompose(_ -> CompletableFuture.failedFuture(failure)));
  }

  private CompletableFuture<Void> checkBatchFiles(LogicalLog units, long from) {
    if (from == units.nextIndex()) {
      return CompletableFuture.completedFuture(null);
    }
    return units
        .read(from, CHECKED_BYTES)
        .thenApplyAsync(this::checkReferences, blocking)
        .thenComposeAsync(checked -> checkBatchFiles(units, from + checked), loop);
  }

  /** Returns the number of {@code records}. Blocks. */
  private int checkReferences(List<byte[]> records) {
    records.stream()
        .filter(UnitReference::isOne)
        .forEach(record -> UnitReference.decode(record).read(environment.storage()));
    return records.size();
  }

  /** The directory id is the nonce of the log, unless the directory was copied. */
  private long birth(WriteAheadLog opened) {
    DirectoryId premises = new DirectoryId(environment.storage());
    long first = birthOf(opened.nonce());
    try {
      OptionalLong known = premises.birth(opened.nonce(), environment.random("raft-copy")::nextInt);
      if (known.isEmpty()) {
        // Nothing depends on this write yet, so the first commit of a new group does not wait for
        // it.
        blocking.execute(() -> note(premises, opened.nonce(), first));
      }
      return known.orElse(first);
    } catch (RuntimeException e) {
      opened.close();
      throw e;
    }
  }

  private void note(DirectoryId premises, long nonce, long birth) {
    try {
      premises.note(nonce, birth);
    } catch (RuntimeException e) {
      log.warn(
          "raft cannot detect an old copy of this directory until the next start node={}",
          environment.self(),
          e);
    }
  }

  public static long birthOf(long nonce) {
    return Math.max(1, nonce >>> 1);
  }

  private CompletableFuture<Opened> openAnew(CorruptionException damage) {
    log.error(
        "raft data is damaged and was set aside; this node does not vote until it has fetched all"
            + " data from the other nodes node={} damage={}",
        environment.self(),
        damage.getMessage());
    repairs.increment();
    return CompletableFuture.runAsync(home::beginAnew, blocking)
        .thenComposeAsync(done -> open(false), loop);
  }
}
