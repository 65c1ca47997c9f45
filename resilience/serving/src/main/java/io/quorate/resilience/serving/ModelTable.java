package io.quorate.resilience.serving;

import io.quorate.resilience.Figure;
import io.quorate.resilience.Measured;
import io.quorate.resilience.RejectedException;
import io.quorate.resilience.Timer;
import io.quorate.resilience.serving.ModelMemoryAllocator.Claim;
import io.quorate.resilience.serving.ModelServer.Loaded;
import io.quorate.resilience.serving.ModelSlot.Key;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.LongAdder;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The models of a {@link ModelServer}: loads them, shares the memory among them, and closes those
 * that have to make room. Thread-safe.
 */
final class ModelTable<I, O> {
  private static final Logger log = LoggerFactory.getLogger(ModelServer.class);

  /** No other model became idle in time. A later request may succeed. */
  private static final class OutOfMemory extends IllegalStateException {
    OutOfMemory(String message) {
      super(message);
    }
  }

  /** The number of failures that are remembered. Names may come from users. */
  private static final int MAX_FAILURES = 1_000;

  /** The number of models whose frequency of use is remembered. */
  private static final int MAX_USES = 10_000;

  /** The interval at which waiting models check whether a popular model has gone out of use. */
  private static final long LOOK_NANOS = 500_000_000;

  private final ModelLoadRunner<I, O> loads;
  private final ServingOptions options;
  private final LongSupplier clock;
  private final Timer timer;

  private final ReentrantLock lock = new ReentrantLock();

  /** The least recently used first. */
  private final Map<Key, ModelSlot<I, O>> slots = new LinkedHashMap<>(16, 0.75f, true);

  /** The loaded models among {@link #slots}, for readers without the lock. */
  private final Map<Key, ModelSlot<I, O>> installed = new ConcurrentHashMap<>();

  /** The least recently used first. Outlives evictions, so that a model can earn its place. */
  private final Map<Key, ModelPopularity> uses = new LinkedHashMap<>(16, 0.75f, true);

  private long slotCount;

  /** Models that could not be loaded lately, the oldest first. */
  private final Map<Key, ModelSlot<I, O>> failures = new LinkedHashMap<>();

  /** Models that have left {@link #slots} and are not closed yet. */
  private final Queue<ModelSlot<I, O>> leaving = new ConcurrentLinkedQueue<>();

  /** The running loads, each of which closes its model if the server has closed meanwhile. */
  private final Queue<CompletableFuture<Void>> loading = new ConcurrentLinkedQueue<>();

  private final CompletableFuture<Void> ended = new CompletableFuture<>();
  private final ModelMemoryAllocator<ModelSlot<I, O>> memory;

  /** Completes when a model or a load first reports that its device is broken. */
  final CompletableFuture<ModelServer.DeviceFailure> deviceFailure = new CompletableFuture<>();

  /** True if a warning has named a model of unknown size. */
  private final AtomicBoolean isSizeMissing = new AtomicBoolean();

  private final LongAdder loaded = new LongAdder();
  private final LongAdder failedLoads = new LongAdder();
  private final LongAdder evictions = new LongAdder();

  /** True if {@link #grant} will run again when another idle model may be evicted. */
  private boolean isGrantPlanned;

  /** Written under the lock. */
  private volatile boolean closed;

  ModelTable(
      ModelServer.Loader<I, O> loader, ServingOptions options, LongSupplier clock, Timer timer) {
    this.loads = new ModelLoadRunner<>(loader, options, clock, timer, this::fail);
    this.options = options;
    this.memory = new ModelMemoryAllocator<>(options.maxBytes());
    this.clock = clock;
    this.timer = timer;
  }

  /** Returns whether a version is loaded or being loaded. */
  boolean contains(Key key) {
    return locked(() -> slots.containsKey(key));
  }

  /** Removes the memory of a failed load, so that the next request tries again. */
  void forgetFailure(Key key) {
    locked(() -> failures.remove(key));
  }

  /** Removes the memory of a failed load if it concerned other files than {@code fingerprint}. */
  void forgetFailure(Key key, String fingerprint) {
    locked(() ->
        failures.computeIfPresent(
            key, (same, slot) -> slot.fingerprint.equals(fingerprint) ? slot : null));
  }

  private <V> V locked(Supplier<V> code) {
    lock.lock();
    try {
      return code.get();
    } finally {
      lock.unlock();
    }
  }

  long retryNanos() {
    return options.retryAfter().toNanos();
  }

  /** The loaded versions of each model. Leaves the order of use as it is. */
  Map<String, List<ModelSlot<I, O>>> loadedByName() {
    Map<String, List<ModelSlot<I, O>>> loaded = new TreeMap<>();
    locked(() -> slots.values().stream().filter(slot -> slot.model != null).toList())
        .forEach(
            slot -> loaded.computeIfAbsent(slot.key.name(), name -> new ArrayList<>()).add(slot));
    return loaded;
  }

  boolean hasLoaded(Key key, String fingerprint) {
    return loadedByName().getOrDefault(key.name(), List.of()).stream()
        .anyMatch(slot -> slot.key.equals(key) && slot.fingerprint.equals(fingerprint));
  }

  /** The versions that the application has asked for, of models without any loaded version. */
  List<Key> missing() {
    return locked(() -> {
      Set<String> loaded = loadedByName().keySet();
      return required().map(slot -> slot.key).filter(key -> !loaded.contains(key.name())).toList();
    });
  }

  private Stream<ModelSlot<I, O>> required() {
    return Stream.concat(slots.values().stream(), failures.values().stream())
        .filter(slot -> slot.isRequired);
  }

  /** Counts a request for a version that is being loaded. */
  void countUse(Key key) {
    locked(() -> {
      uses.getOrDefault(key, new ModelPopularity()).add(clock.getAsLong());
      return key;
    });
  }

  /** As {@link #use}, for a new version that may close idle models but does not delay readiness. */
  ModelSlot<I, O> prepare(Key key) {
    ModelSlot<I, O> slot = use(key, false);
    locked(() -> slot.isWanted = true);
    return slot;
  }

  CompletableFuture<Void> unload(Key key) {
    ModelSlot<I, O> slot;
    boolean isIdle;
    lock.lock();
    try {
      failures.remove(key);
      slot = slots.get(key);
      if (slot != null) {
        slot.isUnloaded = true;
        leave(slot);
      }
      isIdle = slot != null && isOver(slot);
    } finally {
      lock.unlock();
    }
    if (isIdle) {
      end(slot);
    }
    return CompletableFuture.allOf(
        leaving.stream()
            .filter(other -> other.key.equals(key))
            .map(other -> other.ended)
            .toArray(CompletableFuture<?>[]::new));
  }

  private void leave(ModelSlot<I, O> slot) {
    slots.remove(slot.key, slot);
    installed.remove(slot.key, slot);
    leaving.add(slot);
    slot.ended.thenRun(() -> leaving.remove(slot));
  }

  /** Returns whether an unloaded model has served its last request; true once. */
  private boolean isOver(ModelSlot<I, O> slot) {
    if (!slot.isUnloaded || slot.isClosing || !slot.isIdle()) {
      return false;
    }
    memory.closing(slot);
    return true;
  }

  /** Returns a version for one request, and begins to load the version if necessary. */
  ModelSlot<I, O> use(Key key, boolean isWanted) {
    ModelSlot<I, O> slot;
    boolean load = false;
    if (!lock.tryLock()) {
      // A model that is in use cannot be closed, so a further request need not wait for the lock.
      slot = isWanted ? null : installed.get(key);
      if (slot != null && slot.joinRequests()) {
        slot.popularity.addLater();
        return slot;
      }
      lock.lock();
    }
    try {
      slot = slots.get(key);
      uses.computeIfAbsent(key, any -> new ModelPopularity()).add(clock.getAsLong());
      if (uses.size() > MAX_USES) {
        uses.remove(uses.keySet().iterator().next());
      }
      if (slot == null) {
        ModelSlot<I, O> failed = failures.get(key);
        if (failed != null && !isOutdated(failed)) {
          failed.requests.incrementAndGet();
          return failed;
        }
        slot = new ModelSlot<>(key, uses.get(key), slotCount++);
        slot.isRequired = failed != null && failed.isRequired;
        slots.put(key, slot);
        load = true;
      }
      uses.put(key, slot.popularity);
      slot.isWanted |= isWanted;
      slot.isRequired |= isWanted;
      slot.requests.incrementAndGet();
    } finally {
      lock.unlock();
    }
    if (load) {
      load(slot);
    }
    return slot;
  }

  /** Loads a second copy of a version, for one request; it replaces the first when it is ready. */
  ModelSlot<I, O> replace(ModelSlot<I, O> former) {
    ModelSlot<I, O> slot;
    lock.lock();
    try {
      slot = new ModelSlot<>(former.key, former.popularity, slotCount++);
      slot.isWanted = true;
      slot.isRequired = former.isRequired;
      slot.requests.incrementAndGet();
    } finally {
      lock.unlock();
    }
    load(slot);
    return slot;
  }

  /** Makes a loaded model the one that serves its key; returns the one to close after its use. */
  private ModelSlot<I, O> install(ModelSlot<I, O> slot) {
    ModelSlot<I, O> present = slot.isUnloaded ? slot : slots.getOrDefault(slot.key, slot);
    ModelSlot<I, O> outdated = present.number < slot.number ? present : slot;
    if (present != slot) {
      outdated.isUnloaded = true;
      leave(outdated);
    }
    if (!slot.isUnloaded) {
      slots.put(slot.key, slot);
      installed.put(slot.key, slot);
      failures.remove(slot.key);
    }
    return outdated;
  }

  private boolean isOutdated(ModelSlot<I, O> failed) {
    return clock.getAsLong() - failed.failedNanos >= options.retryAfter().toNanos();
  }

  /** Ends a request that began with {@link #use}. */
  void release(ModelSlot<I, O> slot) {
    if (slot.leaveRequests()) {
      return;
    }
    boolean makesRoom;
    boolean isOver;
    lock.lock();
    try {
      slot.requests.decrementAndGet();
      slot.usedNanos = clock.getAsLong();
      isOver = isOver(slot);
      makesRoom = slot.isIdle() && memory.hasClaims();
    } finally {
      lock.unlock();
    }
    if (isOver) {
      end(slot);
    } else if (makesRoom) {
      grant();
    }
  }

  private void load(ModelSlot<I, O> slot) {
    Executor executor = timer.executor();
    CompletableFuture<Void> start = new CompletableFuture<>();
    CompletableFuture<Void> load =
        start
            .thenApplyAsync(now -> loads.bytes(slot), executor)
            .thenCompose(bytes -> bytes > 0 ? claim(slot, bytes) : loads.turn(slot))
            .thenApplyAsync(room -> open(slot), executor)
            .thenCompose(model -> begin(slot, model))
            .whenComplete((done, failure) -> {
              if (failure != null) {
                fail(slot, ModelServer.unwrapped(failure));
              }
            });
    loading.add(load);
    load.whenComplete((done, failure) -> loading.remove(load));
    start.complete(null);
  }

  private Model<I, O> open(ModelSlot<I, O> slot) {
    if (closed) {
      throw closedServer();
    }
    return loads.open(slot);
  }

  boolean isClosed() {
    return closed;
  }

  static RejectedException closedServer() {
    return RejectedException.limitExceeded("the model server is closed");
  }

  /** Makes a model available, as soon as there is room for what it really occupies. */
  private CompletableFuture<Void> begin(ModelSlot<I, O> slot, Model<I, O> model) {
    CompletableFuture<Void> room;
    try {
      room = claim(slot, bytes(slot, model));
    } catch (RuntimeException | Error e) {
      room = CompletableFuture.failedFuture(e);
    }
    return room.thenRun(
            () -> {
              Batcher<I, O> batcher =
                  new Batcher<>(
                      slot.key.toString(),
                      model,
                      model.concurrency(),
                      options.batches(),
                      clock,
                      timer);
              batcher.deviceFailure.thenAccept(reason -> reportBrokenDevice(slot, reason));
              boolean isOver;
              ModelSlot<I, O> outdated;
              lock.lock();
              try {
                if (closed) {
                  throw closedServer();
                }
                if (slot.isFailed) {
                  throw new IllegalStateException(slot.key + " was loaded too late");
                }
                slot.model = model;
                slot.batcher = batcher;
                slot.usedNanos = clock.getAsLong();
                outdated = install(slot);
                isOver = isOver(outdated);
              } finally {
                lock.unlock();
              }
              loaded.increment();
              slot.ready.complete(batcher);
              if (isOver) {
                end(outdated);
              } else {
                grant(); // The model is idle already if all its requests have expired.
              }
            })
        .whenComplete((done, failure) -> {
          if (failure != null) {
            ModelLoadRunner.close(model);
          }
        });
  }

  private long bytes(ModelSlot<I, O> slot, Model<I, O> model) {
    long bytes = model.bytes();
    if (bytes > 0) {
      return bytes;
    }
    if (slot.bytes == 0 && !isSizeMissing.getAndSet(true)) {
      log.warn(
          "{} does not state its size, so the memory limit does not count it:"
              + " implement bytes() of the model or the loader",
          slot.key);
    }
    return slot.bytes;
  }

  private void reportBrokenDevice(ModelSlot<I, O> slot, BrokenDeviceException reason) {
    Key key = slot.key;
    log.error(
        "device is broken, restart the process name={} version={}",
        key.name(),
        key.version(),
        reason);
    deviceFailure.complete(new ModelServer.DeviceFailure(key.name(), key.version(), reason));
  }

  private void fail(ModelSlot<I, O> slot, Throwable reason) {
    if (reason instanceof BrokenDeviceException broken) {
      reportBrokenDevice(slot, broken);
    }
    lock.lock();
    try {
      if (slot.model != null) {
        return;
      }
      memory.release(slot);
      if (slot.isFailed) {
        return;
      }
      slot.isFailed = true;
      slot.failedNanos = clock.getAsLong();
      slots.remove(slot.key, slot);
      failures.remove(slot.key);
      if (!(reason instanceof OutOfMemory) && !slots.containsKey(slot.key)) {
        failures.put(slot.key, slot);
      }
      if (failures.size() > MAX_FAILURES) {
        failures.remove(failures.keySet().iterator().next());
      }
    } finally {
      lock.unlock();
    }
    ModelLoadRunner.report(slot.key, reason);
    failedLoads.increment();
    slot.ready.completeExceptionally(reason);
    slot.ended.complete(null);
    grant();
  }

  /** Reserves memory for a model, replacing its previous reservation. Completes when it is free. */
  private CompletableFuture<Void> claim(ModelSlot<I, O> slot, long bytes) {
    if (bytes > options.maxBytes()) {
      throw new IllegalStateException(
          slot.key + " needs " + bytes + " bytes, more than the limit of " + options.maxBytes());
    }
    Claim<ModelSlot<I, O>> claim = new Claim<>(slot, bytes, new CompletableFuture<>());
    lock.lock();
    try {
      memory.add(claim);
    } finally {
      lock.unlock();
    }
    grant();
    if (!claim.granted().isDone()) {
      Runnable cancel = timer.schedule(ModelSlot.LONGEST_WAIT_NANOS, () -> withdraw(claim));
      claim.granted().whenComplete((done, failure) -> cancel.run());
    }
    return claim.granted();
  }

  private void withdraw(Claim<ModelSlot<I, O>> claim) {
    ModelSlot<I, O> slot = claim.share();
    String reason;
    lock.lock();
    try {
      if (!memory.remove(claim)) {
        return;
      }
      reason =
          slot.key
              + " needs "
              + claim.bytes()
              + " bytes, but models that are in use or closing leave "
              + memory.available(slot)
              + " of "
              + options.maxBytes();
    } finally {
      lock.unlock();
    }
    claim.granted().completeExceptionally(new OutOfMemory(reason));
  }

  /** Grants the claims for which there is room, and closes idle models for others. */
  private void grant() {
    List<Claim<ModelSlot<I, O>>> granted;
    List<ModelSlot<I, O>> evicted = new ArrayList<>();
    long againNanos = Long.MAX_VALUE;
    lock.lock();
    try {
      long nowNanos = clock.getAsLong();
      List<ModelSlot<I, O>> idle = new ArrayList<>();
      for (ModelSlot<I, O> slot : slots.values()) {
        long keptNanos = slot.keptNanos(nowNanos);
        if (slot.isIdle() && keptNanos <= 0) {
          idle.add(slot);
        } else if (slot.isIdle()) {
          againNanos = Math.min(againNanos, keptNanos);
        }
      }
      // The sort is stable: among models that are out of use, the least recently used go first.
      idle.sort(Comparator.comparingDouble(slot -> slot.popularity.popularity(nowNanos)));
      granted =
          memory.grant(
              idle,
              (slot, other) ->
                  slot.isWanted || !other.popularity.outweighs(slot.popularity, nowNanos),
              evicted);
      againNanos = idle.isEmpty() ? againNanos : Math.min(againNanos, LOOK_NANOS);
      evicted.forEach(this::leave);
      boolean isWaiting = memory.hasClaims() && againNanos < Long.MAX_VALUE && !isGrantPlanned;
      isGrantPlanned |= isWaiting;
      againNanos = isWaiting ? againNanos : 0;
    } finally {
      lock.unlock();
    }
    if (againNanos > 0) {
      timer.schedule(againNanos, this::grantAgain);
    }
    evictions.add(evicted.size());
    evicted.forEach(this::end);
    granted.forEach(claim -> claim.granted().complete(null));
  }

  private void grantAgain() {
    lock.lock();
    try {
      isGrantPlanned = false;
    } finally {
      lock.unlock();
    }
    grant();
  }

  /** Closes the model of a removed slot as soon as no batch uses it. */
  private void end(ModelSlot<I, O> slot) {
    Runnable cancel = timer.schedule(ModelSlot.LONGEST_WAIT_NANOS / 2, () -> overdue(slot));
    slot.ended.thenRun(cancel);
    slot.batcher.close();
    slot.batcher
        .ended()
        .thenRunAsync(() -> slot.close(clock, timer, () -> released(slot)), timer.executor());
  }

  /** Lets other models be evicted instead of one that hangs in a batch or while it closes. */
  private void overdue(ModelSlot<I, O> slot) {
    lock.lock();
    try {
      memory.overdue(slot);
    } finally {
      lock.unlock();
    }
    grant();
  }

  private void released(ModelSlot<I, O> slot) {
    lock.lock();
    try {
      memory.release(slot);
    } finally {
      lock.unlock();
    }
    slot.ended.complete(null);
    grant();
  }

  List<Loaded> loaded() {
    lock.lock();
    try {
      return slots.values().stream()
          .filter(slot -> slot.model != null)
          .map(slot -> new Loaded(slot.key.name(), slot.key.version(), slot.bytes))
          .toList();
    } finally {
      lock.unlock();
    }
  }

  Measured measuredAs(String name) {
    return () -> {
      List<Figure> figures = new ArrayList<>();
      figures.add(Figure.gauge("resilience.serving.models", () -> loaded().size(), "name", name));
      figures.add(Figure.gauge("resilience.serving.bytes", this::usedBytes, "name", name));
      figures.add(Figure.counter("resilience.serving.loads", loaded::sum, "name", name));
      figures.add(
          Figure.counter("resilience.serving.loads.failed", failedLoads::sum, "name", name));
      figures.add(Figure.counter("resilience.serving.evictions", evictions::sum, "name", name));
      lock.lock();
      try {
        slots.values().stream()
            .filter(slot -> slot.model != null)
            .forEach(slot -> figures.addAll(slot.figures(name)));
      } finally {
        lock.unlock();
      }
      return List.copyOf(figures);
    };
  }

  private long usedBytes() {
    return locked(memory::usedBytes);
  }

  CompletableFuture<Void> ready() {
    return locked(() ->
        closed
            ? CompletableFuture.<Void>failedFuture(closedServer())
            : all(required().map(slot -> slot.ready)));
  }

  CompletableFuture<Void> ended() {
    return ended.copy();
  }

  private static CompletableFuture<Void> all(Stream<? extends CompletableFuture<?>> futures) {
    return CompletableFuture.allOf(futures.toArray(CompletableFuture<?>[]::new));
  }

  void close() {
    List<ModelSlot<I, O>> open;
    List<ModelSlot<I, O>> unfinished;
    lock.lock();
    try {
      closed = true;
      open = slots.values().stream().filter(slot -> slot.model != null).toList();
      unfinished = slots.values().stream().filter(slot -> slot.model == null).toList();
      open.forEach(this::leave);
    } finally {
      lock.unlock();
    }
    open.forEach(this::end);
    unfinished.forEach(slot -> fail(slot, closedServer()));
    // A failed load has been reported to its requests.
    all(Stream.concat(loading.stream(), leaving.stream().map(slot -> slot.ended)))
        .whenComplete((done, failure) -> ended.complete(null));
  }
}
