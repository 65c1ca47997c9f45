package io.quorate.consensus.coordination;

import io.quorate.consensus.catalog.CatalogStore;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.Scan;
import io.quorate.consensus.store.Versioned;
import io.quorate.consensus.store.access.LocalAccess;
import io.quorate.consensus.store.access.LocalStores;
import io.quorate.consensus.store.access.StoreBackupStream;
import io.quorate.consensus.store.access.StoreOperations;
import io.quorate.consensus.store.access.StoreRecovery;
import io.quorate.consensus.store.access.ViewAccess;
import io.quorate.core.RefusedException;
import io.quorate.core.admin.Admin;
import io.quorate.core.admin.Operable;
import io.quorate.core.admin.Recoverable;
import io.quorate.core.admin.Report;
import io.quorate.core.argument.Text;
import io.quorate.core.codec.Codec;
import io.quorate.core.future.AsyncStepLoops;
import io.quorate.core.future.FutureCombinators;
import java.io.InputStream;
import java.io.OutputStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.function.Function;
import java.util.function.Predicate;

/**
 * The report and the actions of a {@link Coordination}. Its backup has the stores, the counters and
 * the outcomes of training jobs, but no locks, limits, runs of jobs, nodes or layouts, which must
 * never go back. Thread-safe.
 */
final class CoordinationOperations implements Operable {
  /** An application may have a store for each customer. */
  private static final int MAX_SHOWN_STORES = 1_000;

  private static final int MAX_ROWS = 5_000;
  private static final int RELEASE_ATTEMPTS = 20;
  private static final String OWNERS = "owner/";

  /** Exists once a restore or a fork has given this cluster data that others may have too. */
  private static final byte[] INHERITED = Codec.STRING.encode("cluster/inherited");

  /** Exists from the first write of a whole restore until such a restore has succeeded. */
  private static final byte[] RESTORING = Codec.STRING.encode("cluster/restoring");

  /**
   * Has a key for each topic that has got its options from an archive. The key's version identifies
   * the latest such restore. The Spring Boot adapter reads these keys, and watches {@link
   * #ALL_MARKED}.
   */
  private static final String RESTORED_TOPICS = "topic-restored/";

  /** Is written after the keys of all topics of a restore. No topic has this name. */
  private static final String ALL_MARKED = "*";

  private static final int MARKS_PER_WRITE = 100;

  private final ConsistentStore<byte[], byte[]> all;
  private final ConsistentStore<String, String> owners;
  private final OpenJobs jobs;
  private final LocalAccess access;
  private final Admin admin;
  private final Set<String> shown = new ConcurrentSkipListSet<>();

  CoordinationOperations(ConsistentStore<byte[], byte[]> all, OpenJobs jobs) {
    this.all = all;
    this.owners = view(OWNERS, Codec.STRING);
    this.jobs = jobs;
    this.access = LocalStores.of(all.environment()).get(Coordination.GROUP);
    this.admin = Admin.of(all.environment());
  }

  /** Serves operators until the group closes. */
  CoordinationOperations register() {
    access.closeWithStore(admin.register("coordination", Coordination.GROUP, this));
    return this;
  }

  /** Lets operators read and correct the store called {@code name}. */
  <K, V> void showStore(String name, Codec<K> keys, Codec<V> values) {
    if (!shown.contains(name) && shown.size() < MAX_SHOWN_STORES && shown.add(name)) {
      ViewAccess view = new ViewAccess(access, Codec.STRING.encode("store/" + name + "/"), true);
      access.closeWithStore(
          admin.register("view", name, new StoreOperations<>(view, keys, values)));
    }
  }

  @Override
  public CompletableFuture<Report> report() {
    return CompletableFuture.completedFuture(
        Report.of("group", Coordination.GROUP)
            .with("backup", true)
            .with("selects", true)
            .with("marksTopics", true)
            .with("jobs", jobs.report()));
  }

  @Override
  public CompletableFuture<Report> act(String action, Report arguments) {
    return switch (action) {
      case "locks" -> rows(owners, items -> items.stream().map(this::lock).toList());
      case "holder" ->
          owners
              .get(arguments.text("lock"))
              .thenApply(found ->
                  Report.of("lock", arguments.text("lock"))
                      .with("holder", found.map(Versioned::value)));
      case "release" -> release(arguments, RELEASE_ATTEMPTS);
      case "begin-restore" -> beginRestore(arguments.flag("whole"));
      case "mark-topics" -> markRestored(arguments.texts("topics"));
      case "end-restore" -> all.delete(RESTORING).thenApply(done -> Report.EMPTY);
      case "restores" ->
          all.get(INHERITED)
              .thenCombine(
                  all.get(RESTORING),
                  (inherited, restoring) ->
                      Report.of("inherited", inherited.isPresent())
                          .with("unfinished", restoring.isPresent()));
      case "jobs" -> rows(view("daily/", Codec.STRING), CoordinationOperations::lastRuns);
      case "limits" -> rows(view("limit/", Codec.LONG), CoordinationOperations::limits);
      default -> throw new RefusedException("a coordination has no action " + Text.quote(action));
    };
  }

  private CompletableFuture<Report> beginRestore(boolean whole) {
    var marks = all.transaction().evenIfFull().put(INHERITED, new byte[0]);
    return (whole ? marks.put(RESTORING, new byte[0]) : marks)
        .commit()
        .thenApply(done -> Report.EMPTY);
  }

  private CompletableFuture<Report> markRestored(List<String> topics) {
    return FutureCombinators.each(AsyncStepLoops.batches(topics, MARKS_PER_WRITE), this::mark)
        .thenCompose(_ -> mark(List.of(ALL_MARKED)))
        .thenApply(_ -> Report.EMPTY);
  }

  private CompletableFuture<?> mark(List<String> topics) {
    var marks = view(RESTORED_TOPICS, Codec.STRING).transaction().evenIfFull();
    for (String topic : topics) {
      marks = marks.put(topic, "restored");
    }
    return marks.commit();
  }

  private <V> ConsistentStore<String, V> view(String prefix, Codec<V> values) {
    return all.view(Codec.STRING.encode(prefix), Codec.STRING, values);
  }

  private static <V> CompletableFuture<Report> rows(
      ConsistentStore<String, V> store, Function<List<Scan.Item<String, V>>, List<Report>> rows) {
    return store
        .scanAll(MAX_ROWS, Read.LINEARIZABLE)
        .thenApply(scan ->
            Report.of("rows", rows.apply(scan.items()))
                .with("more", scan.items().size() == MAX_ROWS));
  }

  private Report lock(Scan.Item<String, String> item) {
    return Report.of("lock", item.key())
        .with("holder", item.value())
        .with("waiting", access.waiting(Codec.STRING.encode(OWNERS + item.key())));
  }

  /**
   * Takes a lock from its holder, whose next renewal fails. The key stays for the rest of its time
   * to live, so that the next holder comes only after the former holder has stopped.
   */
  private CompletableFuture<Report> release(Report arguments, int attempts) {
    String key = arguments.text("lock");
    String holder = arguments.text("holder");
    return owners
        .get(key)
        .thenCompose(found -> {
          if (!found.map(Versioned::value).equals(Optional.of(holder))) {
            throw new RefusedException(Text.quote(holder) + " no longer holds " + Text.quote(key));
          } else if (attempts == 0) {
            throw new RefusedException("the holder renews the lock too often; try again");
          }
          String mark = "released by " + arguments.text("operator");
          return owners
              .timeLeft(key)
              .thenApply(left -> left.orElse(Duration.ZERO).plusMillis(1))
              .thenCompose(left ->
                  owners
                      .compareAndSet(key, found.get().version(), mark, left)
                      .thenCompose(written ->
                          written.isPresent()
                              ? CompletableFuture.completedFuture(
                                  Report.of("freeInMillis", left.toMillis()))
                              : release(arguments, attempts - 1)));
        });
  }

  /** See {@link DailyHistory}. */
  private static List<Report> lastRuns(List<Scan.Item<String, String>> items) {
    Map<String, String> all = new TreeMap<>();
    items.forEach(item -> all.put(item.key(), item.value()));
    return items.stream()
        .filter(item -> !item.key().contains("/"))
        .map(item ->
            Report.of("job", item.key())
                .with("lastRun", item.value())
                .with("neverRan", item.value().equals(all.get(item.key() + DailyHistory.NEW))))
        .toList();
  }

  /** Adds up the keys {@code NAME/PERIOD/KEY} of each limit; see {@link LimitKeys}. */
  private static List<Report> limits(List<Scan.Item<String, Long>> items) {
    Map<String, Report> limits = new TreeMap<>();
    for (Scan.Item<String, Long> item : items) {
      String[] parts = item.key().split("/", 3);
      String key = parts[2];
      boolean counts = key.equals(LimitKeys.MARK) || !key.startsWith(LimitKeys.NEED);
      String field = key.equals(LimitKeys.MARK) ? "permits" : "taken";
      Report before =
          limits.getOrDefault(
              parts[0] + "/" + parts[1], Report.of("limit", parts[0]).with("period", parts[1]));
      Report after =
          key.startsWith(LimitKeys.WAITING)
              ? before.with("waiting", before.number("waiting") + 1)
              : before.with(field, before.number(field) + (counts ? item.value() : 0));
      limits.put(parts[0] + "/" + parts[1], after);
    }
    return new ArrayList<>(limits.values());
  }

  @Override
  public CompletableFuture<Long> backup(OutputStream out, Report arguments) {
    return new StoreBackupStream(access).write(key -> isOfUser(key) ? key : null, out);
  }

  private static boolean isOfUser(byte[] key) {
    return startsWith(key, "store/")
        || startsWith(key, "counter/")
        || startsWith(key, CatalogStore.JOBS);
  }

  @Override
  public CompletableFuture<Long> restore(InputStream in, Report arguments) {
    return new StoreBackupStream(access).read(in, chosenBy(arguments));
  }

  @Override
  public Optional<Recoverable> recoverable() {
    // The record of a job names a checkpoint, so both are restored together.
    return Optional.of(
        new StoreRecovery(
            access, CoordinationOperations::chosenBy, key -> startsWith(key, CatalogStore.JOBS)));
  }

  private static Predicate<byte[]> chosenBy(Report arguments) {
    List<String> only = arguments.texts("only");
    return only.isEmpty()
        ? CoordinationOperations::isOfUser
        : key -> only.stream().anyMatch(name -> startsWith(key, "store/" + name + "/"));
  }

  private static boolean startsWith(byte[] key, String start) {
    byte[] prefix = Codec.STRING.encode(start);
    return Arrays.equals(key, 0, Math.min(key.length, prefix.length), prefix, 0, prefix.length);
  }
}
