package io.quorate.replication.checkpoint;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.IndeterminateException;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.callback.FailureInspector;
import io.quorate.core.callback.Scope;
import io.quorate.core.cluster.ListedNode;
import io.quorate.replication.calls.PeerZoneExchange;
import io.quorate.replication.calls.StoreName;
import io.quorate.replication.cluster.BackgroundFailureLogger;
import io.quorate.replication.cluster.StoreNodeListCodec;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Copies of checkpoints on peers: given to them after a save, fetched from them where they have a
 * newer one. Without peers it does nothing. Belongs to the event loop.
 */
final class Copies implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(Copies.class);
  private static final long CATALOG_POLL_NANOS = 1_000_000_000L;
  private static final int PUSH_ATTEMPTS = 3;
  private static final long PUSH_RETRY_NANOS = 500_000_000;

  /** A copy is late after this time, plus that of its bytes at 10 MB/s. */
  private static final long LATE_NANOS = 3_000_000_000L;

  private static final long LATE_NANOS_PER_BYTE = 100;

  private final NodeId self;
  private final CheckpointOptions options;
  private final Scope loop;
  private final Busy busy;
  private final CheckpointHolderRoles roles;
  private final CheckpointFiles files;

  /** Empty for a store with fixed peers. */
  private final Optional<NewestCheckpointRecord> newest;

  /** Null without peers, like the following two. */
  private final CheckpointPeers peers;

  private final CheckpointZonePolicy spread;
  private final CheckpointCopyMaintainer upkeep;

  private CheckpointPeerSet keepers;

  /**
   * The options that a maintained store takes from other nodes. The first is read by any thread.
   */
  private volatile int keepLast;

  private int wantedCopies;

  /** The list of the cluster, and the nodes of it that may keep copies. */
  private List<NodeId> listed = List.of();

  private Predicate<NodeId> mayKeep = node -> true;
  private boolean hasJob;

  /** The nodes that completed the last save of each job. */
  private final Map<String, List<NodeId>> lastHolders = new TreeMap<>();

  /** Completes when all peers of the present list have listed their checkpoints, or have failed. */
  private CompletableFuture<?> surveyed = CompletableFuture.completedFuture(null);

  /**
   * The running copy to each peer, and those that follow it. A slow peer skips a checkpoint that has
   * enough copies once a newer one of its job waits.
   */
  private final Map<Line, Deque<Replication>> lines = new LinkedHashMap<>();

  private record Line(NodeId peer, String job) {}

  /**
   * Copies of the checkpoints in {@code files}.
   *
   * @param heardOf called on the loop with every checkpoint that a peer names
   */
  Copies(
      Environment environment,
      CheckpointFiles files,
      CheckpointOptions options,
      EventLoop loop,
      Executor disk,
      boolean followsList,
      CheckpointHolderRoles roles,
      Consumer<CheckpointId> heardOf) {
    this.self = environment.self();
    this.options = options;
    this.roles = roles;
    this.keepLast = options.keepLast();
    this.wantedCopies = options.copies();
    this.loop = new Scope(loop, environment.clock(), "the checkpoint store");
    this.busy = files.busy();
    this.files = files;
    this.newest =
        roles
            .cluster()
            .map(cluster -> cluster.agreed(NewestCheckpointRecord.valueName(options)))
            .map(value -> new NewestCheckpointRecord(value, this.loop, heardOf));
    this.keepers =
        followsList
            ? new CheckpointPeerSet(List.of(), 1, true)
            : new CheckpointPeerSet(options.peers(), options.copies(), false);
    if (!followsList && options.peers().isEmpty()) {
      this.peers = null;
      this.spread = null;
      this.upkeep = null;
      return;
    }
    this.peers =
        new CheckpointPeers(environment, files, options, loop, disk, heardOf, () -> keepLast, roles);
    String service = new StoreName(options.name()).service("checkpoint-zones");
    this.spread =
        new CheckpointZonePolicy(
            self,
            this::keepers,
            new PeerZoneExchange(environment, service, loop));
    this.upkeep = new CheckpointCopyMaintainer(self, this.loop, files, peers, spread, this::keepers, () -> keepLast);
    if (!followsList) {
      loop.execute(upkeep::restoreSoon);
    }
  }

  /**
   * The number of copies that a leaving node ensures on {@code nodes}. Standbys add to the holders
   * only for a second copy, or for the copies that the options demand.
   */
  int handoffCopies(List<NodeId> nodes) {
    int demanded = Math.max(2, wantedCopies);
    return Math.min(keepers.copies(), Math.max(demanded, roles.holdersAmong(nodes).size()));
  }

  CheckpointHolderRoles roles() {
    return roles;
  }

  CheckpointPeerSet keepers() {
    return keepers;
  }

  /** Empty for a store without peers. */
  Optional<CheckpointCopyMaintainer> upkeep() {
    return Optional.ofNullable(upkeep);
  }

  /** Keeps the copies on {@code nodes} from now on. */
  void follow(List<ListedNode> nodes) {
    spread.remember(StoreNodeListCodec.zonesOf(nodes));
    listed = StoreNodeListCodec.idsOf(nodes);
    place();
    recordOwnNewest();
  }

  /**
   * Records this node's newest checkpoint if a quorum may miss it. The cluster may have grown by
   * standbys since the save, or the saving node may have crashed or run an older release.
   */
  private void recordOwnNewest() {
    if (escapesQuorum(2) && !roles.areKnown()) {
      loop.later(CATALOG_POLL_NANOS, this::recordOwnNewest);
      return;
    }
    if (!roles.isStandby(self) && escapesQuorum(Math.max(2, roles.holdersAmong(listed).size()))) {
      BackgroundFailureLogger.watch(
          loop,
          "find the newest checkpoint",
          peers
              .onDisk(() -> files.committed().stream().findFirst())
              .thenAccept(own -> own.ifPresent(newest.orElseThrow()::raise)));
    }
  }

  /** Returns whether a quorum of the cluster may miss a checkpoint with so many copies. */
  private boolean escapesQuorum(int copies) {
    return copies < CheckpointPeerSet.among(listed, self, wantedCopies).copies();
  }

  private List<NodeId> absentHolders(CheckpointHolderSurvey survey) {
    return roles.holdersAmong(keepers.peers()).stream()
        .filter(peer -> !survey.answered().contains(peer))
        .toList();
  }

  /** Returns whether {@code survey} may have missed a job's checkpoint, which has two copies. */
  private boolean mayMissCopies(CheckpointHolderSurvey survey) {
    return escapesQuorum(2) && absentHolders(survey).size() >= 2;
  }

  /** Fails if absent holders may have a checkpoint that is newer than all listed ones. */
  CompletableFuture<Void> requireRecorded(CheckpointHolderSurvey survey) {
    return requireRecorded(survey, survey.byId().keySet().stream().findFirst());
  }

  private CompletableFuture<Void> requireRecorded(
      CheckpointHolderSurvey survey, Optional<CheckpointId> found) {
    if (!mayMissCopies(survey)) {
      return CompletableFuture.completedFuture(null);
    }
    NewestCheckpointRecord record = newest.orElseThrow();
    return record
        .read()
        .thenRun(
            () -> {
              // Without the record, the answer of a standby proves nothing.
              if (record.isAfter(found)
                  || !record.wasRead() && survey.answered().stream().anyMatch(roles::isStandby)) {
                throw new RefusedException(
                    absentHolders(survey)
                        + " do not answer, and may have all copies of the newest checkpoint");
              }
            });
  }

  /** Corrects the record after all nodes have deleted every checkpoint except {@code kept}. */
  CompletableFuture<Void> recordOnly(List<CheckpointId> kept) {
    return newest.isEmpty() || kept.isEmpty()
        ? CompletableFuture.completedFuture(null)
        : newest.get().lower(Collections.max(kept));
  }

  /** Replaces the options {@code keepLast} and {@code copies}. */
  void retain(int newest, int copies) {
    keepLast = newest;
    wantedCopies = copies;
    place();
  }

  /** Keeps the copies only on some of the listed nodes, provided that a peer is among them. */
  void narrow(Predicate<NodeId> wanted) {
    mayKeep = wanted;
    hasJob = true;
    place();
  }

  boolean isNarrowed() {
    return !listed.stream().allMatch(mayKeep);
  }

  Scope scope() {
    return loop;
  }

  List<NodeId> lastHolders(String job) {
    return lastHolders.getOrDefault(job, List.of(self));
  }

  /** The peers among {@code nodes} that do not list their checkpoints. */
  CompletableFuture<List<NodeId>> unreachable(List<NodeId> nodes) {
    List<NodeId> asked = nodes.stream().filter(keepers.peers()::contains).toList();
    return CheckpointHolderSurvey.ask(peers, asked, asked.size(), loop)
        .thenApply(found -> asked.stream().filter(id -> !found.answered().contains(id)).toList());
  }

  private void place() {
    List<NodeId> former = keepers.peers();
    List<NodeId> some = listed.stream().filter(mayKeep.or(self::equals)).toList();
    keepers = CheckpointPeerSet.among(some.size() > 1 ? some : listed, self, wantedCopies);
    if (!keepers.peers().equals(former)) {
      // Until the copies have moved, the witnesses of the new list may include no holder.
      surveyed = CheckpointHolderSurvey.ask(peers, keepers.peers(), keepers.peers().size(), loop);
    }
  }

  /**
   * Learns the newest id, which a node of a cluster may have missed. Never fails.
   *
   * @return whether enough peers have answered to be sure of it
   */
  CompletableFuture<Boolean> learnNewest() {
    if (!keepers.followsList()) {
      return CompletableFuture.completedFuture(true);
    }
    return surveyed
        .thenCompose(all -> CheckpointHolderSurvey.ask(peers, keepers.peers(), keepers.witnesses(), loop))
        .thenCompose(this::learnRecorded)
        .thenApply(holders -> holders.answered().size() >= keepers.witnesses());
  }

  /**
   * Learns the recorded id, of which standbys and new holders know nothing. A job has learned it
   * when it resumed, and its last save must not wait for voters that are closing.
   */
  private CompletableFuture<CheckpointHolderSurvey> learnRecorded(CheckpointHolderSurvey survey) {
    boolean isInformed =
        hasJob || newest.orElseThrow().wasRead() && listed.stream().noneMatch(roles::isStandby);
    return isInformed || !mayMissCopies(survey)
        ? CompletableFuture.completedFuture(survey)
        : newest.orElseThrow().read().thenApply(heard -> survey);
  }

  /** Fails if the peers have a checkpoint of another node that takes precedence over {@code id}. */
  CompletableFuture<Void> requireNewest(CheckpointId id) {
    return CheckpointHolderSurvey.ask(peers, keepers.peers(), keepers.witnesses(), loop)
        .thenAccept(
            holders -> {
              for (CheckpointId other : holders.byId().keySet()) {
                if (other.compareTo(id) > 0 && !other.origin().equals(self)) {
                  throw new IndeterminateException(
                      "checkpoint " + id + " was begun while this node was cut off, and " + other
                          + " counts as newer: save again");
                }
              }
            });
  }

  /**
   * Copies {@code info} to every peer, or in a cluster to one more than needed. {@code result}
   * completes when enough nodes have it, one of them in another zone if possible.
   */
  void replicate(
      CheckpointInfo info, SaveProgress progress, CompletableFuture<CheckpointInfo> result) {
    replicate(info, progress, result, Integer.MAX_VALUE);
  }

  /**
   * Copies a restored checkpoint. By default, two holders need no third copy on a standby, which
   * may lack the room: a job on these holders would not make one either.
   */
  CompletableFuture<CheckpointInfo> replicateRestored(CheckpointInfo info) {
    int holders = 1 + roles.holdersAmong(keepers.peers()).size();
    int maxCopies = holders > 1 && wantedCopies == 1 ? holders : Integer.MAX_VALUE;
    CompletableFuture<CheckpointInfo> result = new CompletableFuture<>();
    replicate(info, SaveProgress.NONE, result, maxCopies);
    return result;
  }

  private void replicate(
      CheckpointInfo info,
      SaveProgress progress,
      CompletableFuture<CheckpointInfo> result,
      int maxCopies) {
    if (keepers.copies() == 1) {
      result.complete(info);
    }
    if (peers != null) {
      Replication replication = new Replication(info, progress, result, maxCopies);
      if (escapesQuorum(replication.wanted())) {
        newest.orElseThrow().raise(info.id());
      }
      // If the holders suffice, a spare copy is no reason to involve a standby.
      boolean suffice = 1 + roles.holdersAmong(keepers.peers()).size() == replication.wanted();
      int pushes = replication.wanted() - (suffice ? 1 : 0);
      for (int i = keepers.followsList() ? pushes : keepers.peers().size(); i > 0; i--) {
        replication.pushNext();
      }
      if (suffice && pushes < keepers.peers().size()) {
        replication.pushNextIfLate();
      }
    }
  }

  /**
   * Sends {@code message} to the other nodes of the cluster. Completes once enough copies have
   * carried it out, or no further node can. Fixed peers pin and collect on their own.
   *
   * @return whether enough copies have carried it out
   */
  CompletableFuture<Boolean> share(CheckpointMessage message) {
    List<NodeId> open = new ArrayList<>(keepers.followsList() ? keepers.peers() : List.of());
    List<NodeId> done = new ArrayList<>(List.of(self));
    CompletableFuture<Boolean> enough = new CompletableFuture<>();
    for (NodeId peer : List.copyOf(open)) {
      loop.then(
          peers.tell(peer, message),
          (carriedOut, closed) -> {
            open.remove(peer);
            if (closed == null && carriedOut) {
              done.add(peer);
            }
            if (open.isEmpty() || done.size() >= keepers.copies()) {
              enough.complete(done.size() >= keepers.copies());
            }
          });
    }
    return open.isEmpty() ? CompletableFuture.completedFuture(true) : enough;
  }

  /** Makes the ids of {@code restored} free on the peers, see {@link ConflictingCheckpointCleaner}. */
  CompletableFuture<Void> makeRoomFor(CheckpointBackup.Restored restored) {
    return peers == null || restored.checkpoints().isEmpty()
        ? CompletableFuture.completedFuture(null)
        : new ConflictingCheckpointCleaner(peers, keepers.peers(), loop).delete(restored);
  }

  /** The copies of one save. */
  private final class Replication {
    private final CheckpointInfo info;
    private final SaveProgress progress;
    private final CompletableFuture<CheckpointInfo> result;
    private final int maxCopies;
    private final CompletableFuture<?> learned = spread.learn();
    private final List<NodeId> holders = new ArrayList<>();

    /** The peers whose push has not ended, including those of {@link #unused}. */
    private final List<NodeId> pending = new ArrayList<>(roles.holdersFirst(keepers.peers()));

    private final Deque<NodeId> unused =
        new ArrayDeque<>(keepers.followsList() ? spread.inTurn(pending, List.of(self)) : pending);

    Replication(
        CheckpointInfo info,
        SaveProgress progress,
        CompletableFuture<CheckpointInfo> result,
        int maxCopies) {
      this.info = info;
      this.progress = progress;
      this.result = result;
      this.maxCopies = maxCopies;
    }

    /** The number of copies that completes the result. It follows changes of the nodes. */
    int wanted() {
      return Math.min(maxCopies, keepers.copies());
    }

    /** Lets a standby step in for a holder that neither answers nor fails. */
    void pushNextIfLate() {
      long bytes = info.shards().stream().mapToLong(ShardInfo::bytes).sum();
      loop.later(
          LATE_NANOS + bytes * LATE_NANOS_PER_BYTE,
          () -> {
            if (!result.isDone()) {
              pushNext();
            }
          });
    }

    void pushNext() {
      NodeId peer = unused.poll();
      if (peer != null) {
        busy.hold(info.id());
        Line line = new Line(peer, Retention.jobOf(info));
        Deque<Replication> waiting = lines.computeIfAbsent(line, first -> new ArrayDeque<>());
        waiting.stream().skip(1).filter(older -> older.result.isDone()).toList().forEach(older -> {
          waiting.remove(older);
          busy.release(older.info.id());
        });
        waiting.add(this);
        if (waiting.size() == 1) {
          begin(line);
        }
      }
    }

    private void begin(Line line) {
      push(line.peer, info, PUSH_ATTEMPTS)
          .whenCompleteAsync(
              (done, failure) -> {
                Deque<Replication> waiting = lines.get(line);
                waiting.remove();
                if (waiting.isEmpty()) {
                  lines.remove(line);
                } else {
                  waiting.element().begin(line);
                }
                pushed(line.peer, failure);
              },
              loop);
    }

    private void pushed(NodeId peer, Throwable failure) {
      busy.release(info.id());
      pending.remove(peer);
      if (failure == null) {
        holders.add(peer);
        progress.copied(peer, 1 + holders.size());
      } else {
        log.warn("checkpoint not copied id={} peer={} reason={}", info.id(), peer, reason(failure));
      }
      if (spread.isElsewhere(holders)) {
        decide(info, wanted(), holders, pending, result);
      } else {
        learned.whenComplete((zones, neverFails) -> decide(info, wanted(), holders, pending, result));
      }
      if (!result.isDone() && (failure != null || pending.size() == unused.size())) {
        pushNext();
      }
    }
  }

  /** Completes {@code result} unless a pending copy may still change it. */
  private void decide(
      CheckpointInfo info,
      int wanted,
      List<NodeId> holders,
      List<NodeId> pending,
      CompletableFuture<CheckpointInfo> result) {
    int copies = 1 + holders.size();
    boolean isSpread =
        spread.isElsewhere(holders) || !spread.isElsewhere(pending) && !spread.isRequired();
    if (copies >= wanted && isSpread) {
      if (!result.isDone()) {
        lastHolders.put(
            Retention.jobOf(info), Stream.concat(Stream.of(self), holders.stream()).toList());
      }
      result.complete(info);
    } else if (pending.isEmpty()) {
      String lack = copies < wanted ? wanted + " wanted" : "all of them in one zone";
      result.completeExceptionally(
          new IndeterminateException(
              "checkpoint " + info.id() + " is on " + copies + " nodes, " + lack));
    }
  }

  /** Copies to a peer, which may be repeated without harm: what is there already is not sent again. */
  private CompletableFuture<Void> push(NodeId peer, CheckpointInfo info, int attempts) {
    CompletableFuture<Void> result = new CompletableFuture<>();
    peers
        .push(peer, info)
        .thenCompose(
            pushed ->
                keepers.followsList()
                    ? peers.copyPin(peer, info.id())
                    : CompletableFuture.completedFuture(null))
        .whenCompleteAsync(
            (pushed, failure) -> {
              if (failure == null) {
                result.complete(null);
              } else if (attempts == 1 || loop.isClosed()) {
                result.completeExceptionally(failure);
              } else {
                loop.schedule(
                    PUSH_RETRY_NANOS,
                    () ->
                        push(peer, info, attempts - 1)
                            .whenComplete(
                                (again, e) -> {
                                  if (e == null) {
                                    result.complete(null);
                                  } else {
                                    result.completeExceptionally(e);
                                  }
                                }));
              }
            },
            loop);
    return result;
  }

  /**
   * Fetches the newest checkpoint that some peer has whole; {@code local} if none is newer. Only a
   * store in a cluster asks for the checkpoints of one {@code job}.
   *
   * @param archived replaces the result with a newer checkpoint from the archive, if there is one
   */
  CompletableFuture<Optional<CheckpointInfo>> newerThan(
      Optional<CheckpointInfo> local,
      Optional<String> job,
      Function<Optional<CheckpointInfo>, CompletableFuture<Optional<CheckpointInfo>>> archived) {
    if (keepers.peers().isEmpty() || job.isPresent() && !keepers.followsList()) {
      return archived.apply(local);
    }
    return CheckpointHolderSurvey.ask(peers, keepers.peers(), keepers.peers().size(), loop)
        .thenCombine(spread.learn(), (holders, zones) -> holders)
        .thenCompose(
            holders -> {
              spread.requireWitnesses(holders.answered());
              Deque<Source> sources = new ArrayDeque<>();
              holders
                  .byId()
                  .forEach((id, nodes) -> nodes.forEach(n -> sources.add(new Source(id, n))));
              sources.removeIf(s -> local.isPresent() && s.id.compareTo(local.get().id()) <= 0);
              return fetchFirst(sources, job)
                  .thenCompose(fetched -> archived.apply(fetched.or(() -> local)))
                  .thenCompose(
                      found ->
                          requireRecorded(holders, found.map(CheckpointInfo::id))
                              .thenApply(current -> found));
            });
  }

  /** Copies {@code id} from the nearest peer that has it. */
  CompletableFuture<CheckpointInfo> fetch(CheckpointId id) {
    if (peers == null) {
      throw new RefusedException("there is no intact checkpoint " + id);
    }
    return spread
        .learn()
        .thenComposeAsync(
            zones ->
                new NearestCheckpointFetch(self, loop, peers, id)
                    .from(fetchSources(), node -> spread.isElsewhere(List.of(node))),
            loop);
  }

  /** The successor of a cluster's only node has no peers, but its predecessor is still a holder. */
  private List<NodeId> fetchSources() {
    return keepers.peers().isEmpty() ? roles.otherHolders() : keepers.peers();
  }

  private record Source(CheckpointId id, NodeId peer) {}

  /** Fetches the first that can be fetched whole. */
  private CompletableFuture<Optional<CheckpointInfo>> fetchFirst(
      Deque<Source> sources, Optional<String> job) {
    Source source = sources.poll();
    if (source == null) {
      return CompletableFuture.completedFuture(Optional.empty());
    }
    CompletableFuture<Boolean> isWanted =
        job.map(
                name ->
                    peers
                        .describe(source.peer, source.id)
                        .thenApply(info -> Retention.jobOf(info).equals(name)))
            .orElse(CompletableFuture.completedFuture(true));
    return isWanted
        .thenCompose(
            wanted ->
                wanted
                    ? peers.fetch(source.peer, source.id)
                    : CompletableFuture.completedFuture(null))
        .handleAsync(
            (info, failure) -> {
              if (failure != null) {
                log.warn(
                    "checkpoint not fetched id={} peer={} reason={}",
                    source.id,
                    source.peer,
                    reason(failure));
              }
              return info == null
                  ? fetchFirst(sources, job)
                  : CompletableFuture.completedFuture(Optional.of(info));
            },
            loop)
        .thenCompose(found -> found);
  }

  private static String reason(Throwable failure) {
    return String.valueOf(FailureInspector.cause(failure).getMessage());
  }

  @Override
  public void close() {
    loop.close();
    if (peers != null) {
      peers.close();
      spread.close();
    }
  }
}
