package io.quorate.consensus.store;

import io.quorate.consensus.raft.Read;
import io.quorate.consensus.store.access.CallingThread;
import io.quorate.consensus.store.access.StoreAccess;
import io.quorate.consensus.store.access.StoreService;
import io.quorate.consensus.store.lease.KeptValues;
import io.quorate.consensus.store.lease.LeaseHandoffWait;
import io.quorate.consensus.store.lease.LeaseWriter;
import io.quorate.consensus.store.lease.LockAcquisition;
import io.quorate.consensus.store.lease.ScopedResourceUse;
import io.quorate.consensus.store.state.KeyCondition;
import io.quorate.consensus.store.state.KeyFilter;
import io.quorate.consensus.store.state.KeyedRecord;
import io.quorate.consensus.store.state.ScanRange;
import io.quorate.consensus.store.state.StoreMutation;
import io.quorate.consensus.store.state.TurnRequest;
import io.quorate.core.IndeterminateException;
import io.quorate.core.RefusedException;
import io.quorate.core.argument.ArgumentBounds;
import io.quorate.core.argument.DurationClamp;
import java.time.Duration;
import java.util.BitSet;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.IntStream;

/**
 * A limited number of permits shared by all processes that use a store, for example one for each
 * GPU.
 *
 * <p>Callers get their permits in the order of their requests: a request for many permits is not
 * overtaken by smaller ones. The permits of a process that has ended are released after their time
 * to live. A holder is notified before others can have its permits, under the conditions of {@link
 * Kept#lost}.
 *
 * <p>Thread-safe. {@code cancel} and {@code orTimeout} end a request. A {@code get} that times out
 * ends nothing, but {@link #acquire} then takes permits only when a thread or an action waits for
 * them again. Closing waits for the holders of permits, and lets the remaining permits expire.
 */
public final class SharedSemaphore {
  private static final int MAX_PERMITS = 1_024;
  private static final long MIN_TTL_MILLIS = 30;

  /** With this many held permits, a scan costs more than an occasional write that fails. */
  private static final int MANY_HELD = 64;

  private final ConsistentStore<Long, String> store;
  private final StoreAccess access;
  private final KeptValues keptValues;
  private final int permits;
  private final String owner;
  private final long ttlMillis;

  /** The keys that a holder has released while many permits were held; null if there are none. */
  private final AtomicReference<List<byte[]>> released = new AtomicReference<>();

  private SharedSemaphore(
      ConsistentStore<Long, String> store, int permits, String owner, long ttlMillis) {
    this.store = store;
    this.access = store.access();
    this.keptValues = store.keptValues();
    this.permits = permits;
    this.owner = owner;
    this.ttlMillis = ttlMillis;
  }

  /**
   * Returns the semaphore whose permits are the keys of {@code store} from 0 on.
   *
   * @param store a store or {@linkplain ConsistentStore#view view} without other keys
   * @param permits at most 1,024; the same for all processes, except during an update: then each
   *     process observes its own number
   * @param owner the holder's name, shown to people
   * @param ttl the time after which the permits of an unreachable process are released; at least 30
   *     ms
   */
  public static SharedSemaphore of(
      ConsistentStore<Long, String> store, int permits, String owner, Duration ttl) {
    ArgumentBounds.requireRange("permits", permits, 1, MAX_PERMITS);
    long ttlMillis = DurationClamp.countable(ttl).toMillis();
    if (ttlMillis < MIN_TTL_MILLIS) {
      throw new IllegalArgumentException(
          "ttl must be at least " + MIN_TTL_MILLIS + " ms, was " + ttl);
    }
    return new SharedSemaphore(store, permits, Objects.requireNonNull(owner, "owner"), ttlMillis);
  }

  /**
   * Takes {@code count} permits, runs {@code work} on a callback thread, and releases the permits
   * when the stage of the work completes, even if the caller has stopped waiting. Closing asks the
   * work to stop, through {@link Kept#lost} and {@link Kept#isKept}, after a sixth of its time:
   * usually 5 seconds.
   *
   * @return the outcome of the work. Fails with a {@link RefusedException} if the permits are not
   *     available within {@code timeout}, and with an {@link IndeterminateException} if they were
   *     lost or closed before the work ended, if the work may have seen a request to stop, or if a
   *     call of the work was refused
   * @since 0.2.0
   */
  public <T> CompletableFuture<T> withPermits(
      int count, Duration timeout, Function<? super Kept, ? extends CompletionStage<T>> work) {
    Objects.requireNonNull(work, "work");
    return use().run(request(count, timeout, kept -> {}), work);
  }

  /**
   * Waits for {@code count} permits, runs {@code work} on the calling thread, and releases the
   * permits. An interrupt ends the wait, withdraws the request, and stays set. Closing treats the
   * work as that of {@link #withPermits}. If the work returns a {@link CompletionStage}, this call
   * waits until that stage completes. After an interrupt of this second wait, the stage still keeps
   * the permits.
   *
   * @throws RefusedException if the work did not run: the permits were not available within {@code
   *     timeout}, or the wait was interrupted
   * @throws IndeterminateException in the cases that {@link #withPermits} names, or if the second
   *     wait was interrupted
   * @since 0.5.0
   */
  public <T, X extends Exception> T callWithPermits(
      int count, Duration timeout, BlockingWork<? super Kept, T, X> work) throws X {
    Objects.requireNonNull(work, "work");
    return use().<T, X>call(request(count, timeout, kept -> {}), work::call);
  }

  /**
   * As {@link #callWithPermits}, for work without a result.
   *
   * @since 0.5.0
   */
  public <X extends Exception> void runWithPermits(
      int count, Duration timeout, BlockingAction<? super Kept, X> work) throws X {
    Objects.requireNonNull(work, "work");
    this.<Void, X>callWithPermits(
        count,
        timeout,
        held -> {
          work.run(held);
          return null;
        });
  }

  private ScopedResourceUse<Kept> use() {
    return new ScopedResourceUse<>(access.environment(), "a permit", Function.identity());
  }

  /** Takes {@code count} permits if they are free and no caller waits; otherwise takes none. */
  public CompletableFuture<Optional<Kept>> tryAcquire(int count) {
    return acquire(count, Duration.ZERO);
  }

  /**
   * Takes {@code count} permits together when it is the caller's turn.
   *
   * @return the permits, to be closed after use; empty if they are not available within {@code
   *     timeout}
   */
  public CompletableFuture<Optional<Kept>> acquire(int count, Duration timeout) {
    CallingThread caller = CallingThread.current();
    return request(count, timeout, kept -> LeaseHandoffWait.awaitHolder(kept, "permits", caller));
  }

  private CompletableFuture<Optional<Kept>> request(
      int count, Duration timeout, Consumer<Kept> granted) {
    ArgumentBounds.requireRange("count", count, 1, permits);
    Duration countable = LockAcquisition.requireTimeout(timeout);
    long id = StoreService.of(access.environment()).newCallerId();
    TurnRequest turn = new TurnRequest(KeyFilter.ALL, permits, count, id, 0, !timeout.isZero());
    Supplier<CompletableFuture<LockAcquisition.Attempt<Kept>>> attempt =
        () ->
            attempt(turn)
                .thenApply(outcome -> {
                  outcome.taken().ifPresent(granted);
                  return outcome;
                });
    return new LockAcquisition<>(access, turn, countable, reply -> attempt.get()).begin();
  }

  /** Tries the permits that this process has released, which saves a scan of all held ones. */
  private CompletableFuture<LockAcquisition.Attempt<Kept>> attempt(TurnRequest turn) {
    List<byte[]> keys = released.getAndSet(null);
    if (keys == null || keys.size() != turn.size()) {
      return attempt(turn, permits);
    }
    // Permits of processes that still use a higher number count too.
    ScanRange higher = new ScanRange(store.encode((long) permits), store.encode(Long.MAX_VALUE), 1);
    return access
        .scan(higher, Read.LINEARIZABLE, taken -> taken)
        .thenCompose(taken -> taken.found().isEmpty() ? take(keys, true) : notTaken(taken.index()))
        .thenCompose(outcome ->
            outcome.taken().isEmpty()
                ? attempt(turn, permits)
                : CompletableFuture.completedFuture(outcome));
  }

  /** Chooses again, up to {@code retries} times, if another caller has taken a chosen permit. */
  private CompletableFuture<LockAcquisition.Attempt<Kept>> attempt(TurnRequest turn, int retries) {
    // Includes permits of processes that still use a higher number.
    ScanRange all = new ScanRange(store.encode(0L), store.encode((long) MAX_PERMITS), MAX_PERMITS);
    return access
        .scan(all, Read.LINEARIZABLE, taken -> taken)
        .thenCompose(taken ->
            taken.found().size() + turn.size() > permits
                ? notTaken(taken.index())
                : take(choose(taken.found(), turn), taken.found().size() >= MANY_HELD)
                    .thenCompose(outcome ->
                        outcome.taken().isEmpty() && retries > 0
                            ? attempt(turn, retries - 1)
                            : CompletableFuture.completedFuture(outcome)));
  }

  /** Chooses free permits at random, since other callers may be choosing at the same time. */
  private List<byte[]> choose(List<KeyedRecord> taken, TurnRequest turn) {
    BitSet free = new BitSet(permits);
    free.set(0, permits);
    taken.forEach(found -> free.clear(Math.toIntExact(store.decode(found.key()))));
    long first = Long.remainderUnsigned(turn.id() * turn.size(), free.cardinality());
    return IntStream.concat(free.stream(), free.stream())
        .skip(first)
        .limit(turn.size())
        .mapToObj(number -> store.encode((long) number))
        .toList();
  }

  private CompletableFuture<LockAcquisition.Attempt<Kept>> take(List<byte[]> keys, boolean reused) {
    List<KeyCondition> absent =
        keys.stream().map(key -> new KeyCondition(key, KeyCondition.Kind.ABSENT, 0)).toList();
    byte[] value = store.encodeValue(owner);
    List<StoreMutation> changes =
        keys.stream().map(key -> new StoreMutation(key, value, ttlMillis)).toList();
    return LeaseWriter.writeAfterRead(access, keptValues, absent, changes)
        .thenApply(outcome -> {
          if (reused && outcome.taken().isPresent()) {
            LeaseHandoffWait.whenStopped(outcome.taken().get(), () -> released.set(keys));
          }
          return outcome;
        });
  }

  private static CompletableFuture<LockAcquisition.Attempt<Kept>> notTaken(long index) {
    return CompletableFuture.completedFuture(
        new LockAcquisition.Attempt<>(Optional.empty(), index));
  }
}
