package io.quorate.consensus.coordination;

import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.Transaction;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDateTime;
import java.time.ZoneId;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * The stored runs of a daily job. Thread-safe.
 *
 * <pre>
 * NAME        the local day and time of the last run that has ended
 * NAME/LOCAL  the instant of the run with that local day and time; expires after three days
 * NAME/new    the first value of NAME, which stands for no run
 * NAME/result "failed" or "completed", a blank, and the end of the last run in ms since 1970
 * </pre>
 *
 * <p>The instant places a run that had another zone. Its key also outlasts the restore of a backup
 * from before the run, since a restore leaves the keys alone that the backup does not contain.
 * Earlier releases read and write only the first key.
 */
final class DailyHistory {
  static final String NEW = "/new";

  /** After this time, a later run is due in every zone. */
  private static final Duration RUN_TTL = Duration.ofDays(3);

  private static final String RESULT = "/result";

  /** The end of a run. */
  record Result(boolean failed, long endedMillis) {
    private static Result parse(String text) {
      String[] words = text.split(" ", -1);
      return new Result(words[0].equals("failed"), Long.parseLong(words[1]));
    }

    private String text() {
      return (failed ? "failed " : "completed ") + endedMillis;
    }
  }

  private final ConsistentStore<String, String> store;
  private final String name;
  private final ZoneId zone;

  DailyHistory(ConsistentStore<String, String> store, String name, ZoneId zone) {
    this.store = store;
    this.name = name;
    this.zone = zone;
  }

  /**
   * Returns {@code due} if that run has ended; otherwise the last run that has, in the zone of this
   * process. Empty for a new job.
   */
  CompletableFuture<Optional<LocalDateTime>> last(LocalDateTime due) {
    return storedInstant(due)
        .thenCompose(found ->
            found.equals(Optional.of(instantOf(due)))
                ? CompletableFuture.completedFuture(Optional.of(due))
                : last());
  }

  private CompletableFuture<Optional<LocalDateTime>> last() {
    return store
        .get(name)
        .thenCompose(found ->
            found.isPresent()
                ? inOwnZone(LocalDateTime.parse(found.get().value()))
                : CompletableFuture.completedFuture(Optional.<LocalDateTime>empty()));
  }

  private CompletableFuture<Optional<LocalDateTime>> inOwnZone(LocalDateTime run) {
    return storedInstant(run)
        .thenApply(found ->
            found
                .filter(instant -> !instant.equals(instantOf(run)))
                .map(instant -> LocalDateTime.ofInstant(instant, zone))
                .or(() -> Optional.of(run)));
  }

  private CompletableFuture<Optional<Instant>> storedInstant(LocalDateTime run) {
    return store.get(keyOf(run)).thenApply(found -> found.map(each -> Instant.parse(each.value())));
  }

  /** Records that the run of {@code due} has ended. */
  CompletableFuture<Transaction.Outcome> record(LocalDateTime due, Result result) {
    return write(store.transaction().put(name + RESULT, result.text()), due);
  }

  /** The result of the last run; empty if none has recorded one. */
  CompletableFuture<Optional<Result>> result() {
    return store.get(name + RESULT).thenApply(found -> found.map(its -> Result.parse(its.value())));
  }

  /** Records that a new job needs no run for {@code due}; does nothing if the job is not new. */
  CompletableFuture<Transaction.Outcome> begin(LocalDateTime due) {
    return write(store.transaction().ifAbsent(name).put(name + NEW, due.toString()), due);
  }

  private CompletableFuture<Transaction.Outcome> write(
      Transaction<String, String> transaction, LocalDateTime due) {
    return transaction
        .put(name, due.toString())
        .put(keyOf(due), instantOf(due).toString(), RUN_TTL)
        .commit();
  }

  private Instant instantOf(LocalDateTime run) {
    return run.atZone(zone).toInstant();
  }

  private String keyOf(LocalDateTime run) {
    return name + "/" + run;
  }
}
