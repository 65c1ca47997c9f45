package io.quorate.consensus.coordination;

import io.quorate.consensus.catalog.CatalogStore;
import io.quorate.consensus.catalog.NodeListVersion;
import io.quorate.consensus.election.DistributedLock;
import io.quorate.consensus.election.LeaderElection;
import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.SharedCounter;
import io.quorate.consensus.store.SharedSemaphore;
import io.quorate.consensus.store.StoreOptions;
import io.quorate.consensus.store.lease.LeaseHandoffWait;
import io.quorate.core.AgreedValue;
import io.quorate.core.Environment;
import io.quorate.core.Lifecycle;
import io.quorate.core.NodeId;
import io.quorate.core.Registration;
import io.quorate.core.argument.Text;
import io.quorate.core.callback.BlockingWaitGuard;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.codec.Codec;
import io.quorate.core.lifecycle.ClosingStage;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.LocalTime;
import java.time.ZoneId;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * The shared data of a system's processes, in one group: typed stores, locks and elections. One
 * group costs less than a separate one for each, and needs a single list of members.
 *
 * <pre>{@code
 * Coordination shared = Coordination.open(Raft.open(environment), members);
 * ConsistentStore<String, String> settings =
 *     shared.store("settings", Codec.STRING, Codec.STRING);
 * shared.lock("invoices").acquire(Duration.ofMinutes(1));
 * }</pre>
 *
 * <p>Names are 1 to 64 of the characters {@code a-z A-Z 0-9 . _ -}, the first a letter or digit,
 * and refer to the same object on all processes. Thread-safe.
 */
public final class Coordination implements Lifecycle {
  static final String GROUP = "coordination";
  private static final Duration LOCK_TTL = Duration.ofSeconds(10);
  private static final int MAX_COUNTERS = 1_000;

  private final ConsistentStore<byte[], byte[]> all;

  /** The store for locks and elections, with the names of their owners. */
  private final ConsistentStore<String, String> owners;

  /** The last counters in use, since each combines concurrent additions. Guarded by itself. */
  private final Map<String, SharedCounter> counters =
      new LinkedHashMap<>(16, 0.75f, true) {
        @Override
        protected boolean removeEldestEntry(Map.Entry<String, SharedCounter> eldest) {
          return size() > MAX_COUNTERS;
        }
      };

  private final OpenLimits limits;
  private final OpenJobs jobs;
  private final NodeList nodes;
  private final Registration environmentEnd;

  /** Empty if this process is outside the group. */
  private final Optional<CoordinationOperations> operations;

  private Coordination(ConsistentStore<byte[], byte[]> all, Optional<RaftNode<?, ?, ?>> node) {
    this.all = all;
    this.owners = view("owner/", Codec.STRING, Codec.STRING);
    ConsistentStore<String, NodeListVersion> listings =
        view(NodeList.PREFIX, Codec.STRING, NodeListVersion.CODEC);
    this.nodes =
        new NodeList(
            listings, GROUP, node, NodeList::votersAmong, Optional.of(new CatalogStore(all)));
    this.limits = new OpenLimits(all);
    this.jobs = new OpenJobs(all.environment());
    this.operations = node.map(member -> new CoordinationOperations(all, jobs).register());
    this.environmentEnd =
        ClosingStage.COMPONENTS.add(
            all.environment(), () -> CompletableFuture.allOf(jobs.stopBriefly(), limits.end()));
  }

  /**
   * Opens this node's part in the group.
   *
   * @param members the initial voters of the group, the same on each of them; empty for a node that
   *     will be added later
   */
  public static Coordination open(Raft raft, Collection<NodeId> members) {
    return open(raft, members, StoreOptions.defaults());
  }

  /** As {@link #open(Raft, Collection)}, with this node's settings for the stores. */
  public static Coordination open(Raft raft, Collection<NodeId> members, StoreOptions options) {
    Objects.requireNonNull(options, "options");
    return OpenCoordination.of(raft.environment()).take(() -> start(raft, members, options));
  }

  /**
   * For frameworks: returns this node's open instance. If there is none, opens one without initial
   * voters, which the next call of {@link #open} returns instead of failing.
   */
  public static Coordination openOrShare(Raft raft) {
    return openOrShare(raft, StoreOptions.defaults());
  }

  /**
   * As {@link #openOrShare(Raft)}, with this node's settings for the stores of a new instance.
   *
   * @since 0.2.0
   */
  public static Coordination openOrShare(Raft raft, StoreOptions options) {
    Objects.requireNonNull(options, "options");
    return OpenCoordination.of(raft.environment()).share(() -> start(raft, List.of(), options));
  }

  private static Coordination start(Raft raft, Collection<NodeId> members, StoreOptions options) {
    CoordinationKeys keys = new CoordinationKeys();
    ConsistentStore<byte[], byte[]> all =
        ConsistentStore.open(raft, GROUP, members, keys, Codec.BYTES, options);
    keys.group = all.node();
    return new Coordination(all, Optional.of(all.node()));
  }

  /**
   * Opens the group from a process outside it.
   *
   * @param members some members of the group, as for {@link ConsistentStore#remote}
   */
  public static Coordination remote(Environment environment, Collection<NodeId> members) {
    return new Coordination(
        ConsistentStore.remote(environment, GROUP, members, Codec.BYTES, Codec.BYTES)
            .measuredAs(""),
        Optional.empty());
  }

  /** Completes when the group answers this process; see {@link ConsistentStore#ready}. */
  @Override
  public CompletableFuture<Void> ready() {
    return all.ready();
  }

  /** The store called {@code name}. */
  public <K, V> ConsistentStore<K, V> store(String name, Codec<K> keys, Codec<V> values) {
    ConsistentStore<K, V> store =
        view("store/" + Text.requireName("store", name) + "/", keys, values).measuredAs(name);
    operations.ifPresent(own -> own.showStore(name, keys, values));
    return store;
  }

  /**
   * Returns a single value, for components that need agreement of all nodes. The backup of a whole
   * cluster leaves such values out.
   */
  public AgreedValue<byte[]> item(String name) {
    return all.item(bytes("item/" + Text.requireName("item", name)));
  }

  /** The nodes of the system, which its components follow. */
  public NodeList nodes() {
    return nodes;
  }

  /** The lock called {@code name}; an unreachable holder loses it after ten seconds. */
  public DistributedLock lock(String name) {
    return lock(name, LOCK_TTL);
  }

  /** As {@link #lock(String)}, with another time to live. */
  public DistributedLock lock(String name, Duration ttl) {
    String owner = all.environment().self().value();
    return new DistributedLock(owners, Text.requireName("lock", name), owner, ttl);
  }

  /**
   * Joins the election called {@code name}; see {@link LeaderElection#open(ConsistentStore, String,
   * Duration)}.
   */
  public LeaderElection election(String name, Duration lease) {
    return LeaderElection.open(owners, name, lease);
  }

  /**
   * The semaphore called {@code name} with {@code permits} permits; the permits of an unreachable
   * process are released after ten seconds.
   */
  public SharedSemaphore semaphore(String name, int permits) {
    return semaphore(name, permits, LOCK_TTL);
  }

  /** As {@link #semaphore(String, int)}, with another time to live. */
  public SharedSemaphore semaphore(String name, int permits, Duration ttl) {
    String prefix = "semaphore/" + Text.requireName("semaphore", name) + "/";
    return SharedSemaphore.of(
        view(prefix, Codec.LONG, Codec.STRING), permits, all.environment().self().value(), ttl);
  }

  /** The counter called {@code name}, with an initial value of 0. */
  public SharedCounter counter(String name) {
    Text.requireName("counter", name);
    synchronized (counters) {
      return counters.computeIfAbsent(
          name, key -> SharedCounter.of(view("counter/", Codec.STRING, Codec.LONG), key));
    }
  }

  /**
   * Joins the limit called {@code name}: all processes together use at most {@code permits} permits
   * in any {@code period}. Calls with the same arguments return the same object, which stays open
   * until it has been closed once for each call. An open limit writes to the group at least twice a
   * minute even while it is idle, so limits suit providers or tenants, not single users.
   *
   * <p>The name follows the rules for the names of locks. Between regions, a reservation must last
   * for four round trips, so prefer a period of a minute there.
   *
   * @param permits a process names the number of its latest call that has not been closed. If
   *     running processes name different numbers, the number that was named last applies to all
   * @param period 100 ms to a year; at 100 ms, about a sixth of the permits remains unused. Limits
   *     with different periods are independent, even if they have the same name
   */
  public SharedLimit limit(String name, long permits, Duration period) {
    return limits.open(name, permits, period);
  }

  /**
   * Runs {@code job} once a day, on one of all processes that call this with the same name.
   *
   * <p>If a run was missed because no process was up, it happens once, as soon as a process is up.
   * A new job first runs at its next time, and so does a job whose {@code time} or {@code zone} has
   * changed. If a process dies during the run, or is cut off from the others for ten seconds,
   * another one repeats it. A run that throws is logged and counted in {@code
   * daily_job_runs_total}; it has ended, unless the job was closed meanwhile. A run that has not
   * ended when the next is due delays that one, and is logged and counted in {@code
   * daily_job_overruns_total}.
   *
   * <p>The clock that is furthest ahead starts the run: one that is a day ahead takes tomorrow's
   * run early.
   *
   * <p>If a change to daylight saving time skips {@code time}, the run is later by the skipped
   * period; if the time occurs twice, the first one counts.
   *
   * <p>A run that outlasts this object is repeated once the job's lock has expired after 10 s.
   *
   * @param job may take long; called on its own thread
   * @return stops scheduling on this process when closed, and then waits for up to 30 seconds for a
   *     run in progress. The job's own thread, event loops and simulations do not wait
   */
  public Registration daily(
      String name, LocalTime time, ZoneId zone, Consumer<? super DailyRun> job) {
    String owner = all.environment().self().value();
    String lock = "lock/daily/" + Text.requireName("job", name);
    return jobs.begin(
        new DailyJob(
            view("daily/", Codec.STRING, Codec.STRING),
            timeout -> owners.keepIfAbsent(lock, owner, LOCK_TTL, timeout),
            name,
            Objects.requireNonNull(time, "time"),
            Objects.requireNonNull(zone, "zone"),
            Objects.requireNonNull(job, "job")));
  }

  /**
   * Starts no further runs of daily jobs on this process. Completes when the runs in progress have
   * ended, apart from that of the caller, or after 30 seconds.
   */
  public CompletableFuture<Void> drain() {
    return ReplyFuture.of(all.environment(), jobs.drain());
  }

  /**
   * The store with all data of the group, for backups: {@link ConsistentStore#backup}. Backups
   * leave out the entries and receipts of the catalog.
   */
  public ConsistentStore<byte[], byte[]> all() {
    return all;
  }

  /**
   * The underlying group, for its status and its members.
   *
   * @throws IllegalStateException if this node is not a member
   */
  public RaftNode<?, ?, ?> node() {
    return all.node();
  }

  @Override
  public CompletableFuture<Void> ended() {
    return all.ended();
  }

  /**
   * Closes this node's part, and releases its locks, elections and unused permits. Waits first, for
   * up to 30 seconds, until runs of daily jobs have ended and are recorded. Called by a daily job,
   * on an event loop or in a simulation, it returns at once and closes in the background.
   */
  @Override
  public void close() {
    OpenCoordination.of(all.environment()).closed(this);
    nodes.close();
    // Running jobs may still need their limits.
    if (BlockingWaitGuard.areAllowed(all.environment()) && jobs.mayWait()) {
      BlockingWaitGuard.await(jobs.stop(), DailyJob.CLOSE_TIMEOUT.toNanos());
      LeaseHandoffWait.await(all.environment(), limits.end());
      closeStore();
    } else {
      jobs.stop().thenCompose(done -> limits.end()).whenComplete((done, failure) -> closeStore());
    }
  }

  private void closeStore() {
    environmentEnd.close();
    all.close();
  }

  private <K, V> ConsistentStore<K, V> view(String prefix, Codec<K> keys, Codec<V> values) {
    return all.view(bytes(prefix), keys, values);
  }

  private static byte[] bytes(String text) {
    return text.getBytes(StandardCharsets.UTF_8);
  }
}
