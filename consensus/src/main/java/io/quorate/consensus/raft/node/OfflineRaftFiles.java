package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.RaftOptions;
import io.quorate.consensus.raft.client.ClientService;
import io.quorate.consensus.raft.core.Electorate;
import io.quorate.consensus.raft.core.JournalReplay;
import io.quorate.consensus.raft.core.LogView;
import io.quorate.consensus.raft.core.MemberIncarnation;
import io.quorate.consensus.raft.core.SnapshotMark;
import io.quorate.consensus.raft.storage.BatchFileJournal;
import io.quorate.consensus.raft.storage.DirectoryId;
import io.quorate.consensus.raft.storage.ForcedRecoveryMarkers;
import io.quorate.consensus.raft.storage.Home;
import io.quorate.consensus.raft.storage.Journal;
import io.quorate.consensus.raft.storage.JournalDriver;
import io.quorate.consensus.raft.storage.SnapshotFiles;
import io.quorate.consensus.raft.storage.SnapshotParts;
import io.quorate.consensus.raft.storage.WalJournal;
import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.admin.Report;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.identity.ClusterId;
import io.quorate.core.identity.Identity;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.status.ComponentKinds;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageException;
import io.quorate.core.wal.WriteAheadLog;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/**
 * The Raft files of a stopped node. The log stays locked until {@link #close}, so the node cannot
 * start meanwhile. Results complete on an event loop.
 */
public final class OfflineRaftFiles {
  private final Environment environment;
  private final Storage storage;
  private final Scope scope;
  private final WriteAheadLog log;

  /** The members of the coordination, once {@link #groups} has read them. */
  private volatile Electorate coordination = Electorate.of(List.of());

  private OfflineRaftFiles(Environment environment, Scope scope, WriteAheadLog log) {
    this.environment = environment;
    this.storage = environment.storage();
    this.scope = scope;
    this.log = log;
  }

  /** The name of the node to which {@code storage} belongs; empty if it has no log. Blocks. */
  public static Optional<String> owner(Storage storage) {
    return WriteAheadLog.identityIn(storage, new Home(storage).log())
        .filter(identity -> identity.startsWith(RaftGroupHost.IDENTITY))
        .map(identity -> identity.substring(RaftGroupHost.IDENTITY.length()));
  }

  /** Opens and checks the log; fails if the node runs, or if the log is damaged. */
  public static CompletableFuture<OfflineRaftFiles> open(Environment environment) {
    EventLoop loop = environment.eventLoop(ClientService.LOOP);
    Scope scope = new Scope(loop, environment.clock(), "the stopped node");
    return scope
        .blocking(environment.blockingExecutor("raft"), () -> new Home(environment.storage()).log())
        .thenCompose(directory ->
            WriteAheadLog.open(
                environment,
                directory,
                loop,
                DerivedRaftOptions.wal(
                    RaftOptions.defaults(), RaftGroupHost.IDENTITY + environment.self())))
        .thenApply(log -> new OfflineRaftFiles(environment, scope, log));
  }

  /** Reads and checks the snapshot and the log of each group. */
  public CompletableFuture<List<Report>> groups() {
    List<Report> reports = new ArrayList<>();
    return scope
        .blocking(environment.blockingExecutor("raft"), () -> new Home(storage).groups())
        .thenCompose(groups -> {
          CompletableFuture<?> all = CompletableFuture.completedFuture(null);
          for (String group : groups) {
            all = all.thenCompose(before -> read(group)).thenAccept(reports::add);
          }
          return all;
        })
        .thenApply(done ->
            reports.stream()
                .filter(group -> group.has("damage") || group.number("lastIndex") > 0)
                .toList());
  }

  private CompletableFuture<Report> read(String group) {
    return scope
        .blocking(environment.blockingExecutor("raft"), () -> checkSnapshot(group))
        .thenCompose(newest -> scope.call(() -> replay(group, newest)))
        .thenCompose(entries ->
            scope.blocking(environment.blockingExecutor("raft"), () -> describe(group, entries)))
        .exceptionallyCompose(OfflineRaftFiles::describeDamage)
        .thenApply(Report.of("group", group)::with);
  }

  private Optional<SnapshotFiles.Stored> checkSnapshot(String group) {
    Optional<SnapshotFiles.Stored> newest = new SnapshotFiles(storage, group).newest();
    newest.ifPresent(stored -> new SnapshotParts(storage, group).check(stored.parts()));
    return newest;
  }

  private CompletableFuture<LogView> replay(String group, Optional<SnapshotFiles.Stored> newest) {
    JournalReplay replay =
        new JournalReplay(
            newest
                .map(SnapshotFiles.Stored::mark)
                .orElse(SnapshotMark.initial(Electorate.of(List.of()))));
    JournalDriver journal = new JournalDriver(() -> false);
    journal.open(journalOf(group));
    return journal
        .recover(replay)
        .thenApply(done -> replay.finish(newest.map(SnapshotFiles.Stored::id).orElse(null)).log());
  }

  /** The journal is only read, so no unit ever becomes durable. */
  private Journal journalOf(String group) {
    EventLoop loop = environment.eventLoop(ClientService.LOOP);
    WalJournal.Syncs syncs = new WalJournal.Syncs(environment.clock());
    WalJournal units = new WalJournal(log.log(ClientService.idOf(group), loop), syncs, null);
    return new BatchFileJournal(units, Optional.empty(), environment, group, scope);
  }

  private Report describe(String group, LogView entries) {
    if (group.equals(ComponentKinds.COORDINATION_GROUP.name())) {
      coordination = entries.configuration();
    }
    return Report.of("snapshotIndex", entries.baseIndex())
        .with("lastIndex", entries.lastIndex())
        .with("lastTerm", entries.lastTerm())
        .with("voters", entries.configuration().voters())
        .with("learners", entries.configuration().learners())
        .with("ordered", new ForcedRecoveryMarkers(storage).groups().contains(group));
  }

  private static CompletableFuture<Report> describeDamage(Throwable failure) {
    Throwable cause = FailureInspector.cause(failure);
    return cause instanceof StorageException
            || cause instanceof MalformedException
            || cause instanceof IllegalStateException
        ? CompletableFuture.completedFuture(Report.of("damage", FailureInspector.reason(cause)))
        : CompletableFuture.failedFuture(cause);
  }

  /** Makes the node the only voter of {@code groups} when it next opens them. */
  public CompletableFuture<Void> orderRecovery(Collection<String> groups) {
    List<String> chosen = List.copyOf(groups);
    return withIdentity(identity -> {
      identity.pin();
      chosen.forEach(new ForcedRecoveryMarkers(storage)::add);
      return null;
    });
  }

  /**
   * Returns whether the files are a copy that has not rejoined its cluster; after {@link #groups}.
   */
  public CompletableFuture<Boolean> isCopy() {
    return withIdentity(identity ->
        identity.id().isPresent()
            && !identity.isNewFork()
            && new DirectoryId(storage)
                .isCopy(
                    log.nonce(),
                    id -> coordination.doubts(new MemberIncarnation(environment.self(), id))));
  }

  /** The id of the cluster from which the files come; empty for those of releases without ids. */
  public CompletableFuture<Optional<String>> origin() {
    return withIdentity(identity -> identity.origin().map(ClusterId::text));
  }

  /** See {@link Identity#fork}; completes with the new id. */
  public CompletableFuture<String> fork(String name) {
    return withIdentity(identity -> identity.fork(name).text());
  }

  private <T> CompletableFuture<T> withIdentity(Function<Identity, T> work) {
    return scope.blocking(
        environment.blockingExecutor("raft"),
        () -> {
          Identity identity =
              new Identity(
                  environment.self(), environment.clock(), new Identity.Settings("", List.of(), 0));
          identity.load(storage);
          return work.apply(identity);
        });
  }

  /** Completes when the node may start. */
  public CompletableFuture<Void> close() {
    return log.shutdown();
  }
}
