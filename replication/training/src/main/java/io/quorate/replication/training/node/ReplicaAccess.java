package io.quorate.replication.training.node;

import io.quorate.core.Environment;
import io.quorate.core.RefusedException;
import io.quorate.core.lifecycle.Scope;
import io.quorate.replication.training.BrokenReplicaException;
import io.quorate.replication.training.Replica;
import io.quorate.replication.training.ReplicaVector;
import io.quorate.replication.training.TrainingException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes all calls of a {@link Replica} off the event loop, and owns its vectors and buckets. A
 * replica may be native code, so nothing is freed while a call uses it, and {@link #close} waits
 * for the last call. Thread-safe; futures complete on the loop.
 */
final class ReplicaAccess {
  private static final Logger log = LoggerFactory.getLogger(ReplicaAccess.class);

  /** The floats of the largest bucket, which has 4 MiB. */
  private static final int MAX_BUCKET_LENGTH = 1 << 20;

  /** The threads that read and write buckets. */
  private static final int BUCKET_THREADS = 8;

  private final Environment environment;
  private final Scope scope;
  private final Replica<?> replica;
  private final long size;
  private final Executor thread;
  private final List<Executor> bucketThreads;
  private final CompletableFuture<Throwable> broken = new CompletableFuture<>();
  private final CompletableFuture<Void> released = new CompletableFuture<>();
  private final AtomicInteger turn = new AtomicInteger();
  private final Arena arena = Arena.ofShared();

  // The remaining fields are guarded by this object.
  private final Set<Vector> vectors = new LinkedHashSet<>();

  /** By their size in bytes; no queue is empty. */
  private final NavigableMap<Long, Deque<MemorySegment>> spareBuckets = new TreeMap<>();

  /** The running calls, the vectors that are not freed, the lent buckets, and 1 until the close. */
  private int uses = 1;

  private boolean closed;

  /** The failure of a {@link #step}, after which all calls are refused. */
  private Optional<Throwable> failedStep = Optional.empty();

  ReplicaAccess(Environment environment, Scope scope, String job, Replica<?> replica) {
    this.environment = environment;
    this.scope = scope;
    this.replica = replica;
    this.size = replica.layout().size();
    this.thread = environment.blockingExecutor("training-replica-" + job);
    this.bucketThreads =
        IntStream.range(0, BUCKET_THREADS)
            .mapToObj(i -> environment.blockingExecutor("training-bucket" + i + "-" + job))
            .toList();
  }

  /** The length of each vector. */
  long size() {
    return size;
  }

  /** The floats that fit into a bucket. */
  int bucketLength() {
    return (int) Math.min(size, MAX_BUCKET_LENGTH);
  }

  /** Completes with the failure after which the replica's state is unusable. */
  CompletableFuture<Throwable> broken() {
    return broken;
  }

  /** Runs {@code work} after the earlier calls of this method and of {@link #change}. */
  <T> CompletableFuture<T> inTurn(Callable<T> work) {
    return on(thread, work);
  }

  /** As {@link #inTurn}, for work after whose failure the state or a sum is unknown. */
  CompletableFuture<Void> change(Consumer<Replica<?>> work) {
    return change(work, this::noteBroken);
  }

  /**
   * As {@link #change}, for a step. A model that diverges fails on every node, so the replica
   * counts as broken only after {@link #confirmFailedStep}.
   */
  CompletableFuture<Void> step(Consumer<Replica<?>> work) {
    return change(work, this::noteFailedStep);
  }

  private synchronized void noteFailedStep(Throwable cause) {
    failedStep = Optional.of(cause);
  }

  /** The job continues elsewhere, so the failure of a step, if any, is particular to this node. */
  void confirmFailedStep() {
    Optional<Throwable> cause;
    synchronized (this) {
      cause = failedStep;
    }
    cause.ifPresent(this::noteBroken);
  }

  /** Returns whether a failure has left the state unknown. */
  synchronized boolean hasFailed() {
    return broken.isDone() || failedStep.isPresent();
  }

  private CompletableFuture<Void> change(Consumer<Replica<?>> work, Consumer<Throwable> onFailure) {
    return inTurn(() -> {
      try {
        work.accept(replica);
        return null;
      } catch (RuntimeException | OutOfMemoryError | LinkageError | AssertionError e) {
        onFailure.accept(e);
        throw e;
      }
    });
  }

  /** Completes when each thread has ended its earlier calls. */
  CompletableFuture<Void> probe() {
    return CompletableFuture.allOf(
        Stream.concat(Stream.of(thread), bucketThreads.stream())
            .map(each -> scope.blocking(each, () -> null))
            .toArray(CompletableFuture<?>[]::new));
  }

  /** Runs work on vectors and buckets beside other calls. */
  CompletableFuture<Void> beside(Runnable work) {
    return on(nextThread(), asCall(work));
  }

  private static Callable<Void> asCall(Runnable work) {
    return () -> {
      work.run();
      return null;
    };
  }

  private Executor nextThread() {
    return bucketThreads.get(Math.floorMod(turn.getAndIncrement(), BUCKET_THREADS));
  }

  <T> CompletableFuture<T> on(Executor executor, Callable<T> work) {
    return scope.blocking(executor, () -> here(work::call));
  }

  interface Call<T, E extends Exception> {
    T call() throws E;
  }

  /** Runs {@code work} on this thread, unless the replica is broken or no longer in use. */
  <T, E extends Exception> T here(Call<T, E> work) throws E {
    enter();
    try {
      return work.call();
    } catch (BrokenReplicaException e) {
      noteBroken(e);
      throw e;
    } finally {
      leave();
    }
  }

  private void noteBroken(Throwable cause) {
    synchronized (this) {
      if (closed) {
        return;
      }
    }
    // Other messages than that of a broken replica may quote data, and reports would show them.
    broken.complete(
        cause instanceof BrokenReplicaException || cause instanceof TrainingException
            ? cause
            : new BrokenReplicaException(
                "a call failed with " + cause.getClass().getName() + ", see the job's log", cause));
  }

  private synchronized void enter() {
    if (closed || hasFailed()) {
      throw new RefusedException(closed ? "the job has ended" : "the replica has failed");
    }
    uses++;
  }

  private void leave() {
    synchronized (this) {
      if (--uses > 0) {
        return;
      }
    }
    offLoop(() -> {
      try {
        arena.close();
      } finally {
        scope.finish(() -> released.complete(null));
      }
    });
  }

  private void offLoop(Runnable work) {
    if (!environment.inEventLoop()) {
      work.run();
      return;
    }
    scope
        .blocking(nextThread(), asCall(work))
        .whenComplete((done, failure) -> {
          if (failure instanceof RefusedException) {
            // The environment is closing, and has no thread left.
            work.run();
          } else if (failure != null) {
            log.warn("memory of a replica not freed", failure);
          }
        });
  }

  /** Copies the present state, as it is after the earlier calls. */
  CompletableFuture<List<Vector>> snapshot(int slots) {
    return inTurn(() -> replica.snapshot(slots).stream().map(this::hold).toList());
  }

  CompletableFuture<Vector> newVector() {
    return on(nextThread(), () -> hold(replica.newVector()));
  }

  /** Takes over a vector, within a call that this class runs. */
  Vector hold(ReplicaVector values) {
    Vector vector = new Vector(Objects.requireNonNull(values, "the replica returned no vector"));
    boolean isLate;
    synchronized (this) {
      uses++;
      vectors.add(vector);
      isLate = closed;
    }
    if (isLate) {
      vector.close();
    } else if (values.size() != size) {
      long found = values.size();
      vector.close();
      throw new TrainingException(
          "the replica returned a vector of " + found + " values, but its layout has " + size);
    }
    return vector;
  }

  /**
   * Lends room for {@code count} floats, at most {@link #bucketLength}. The caller gives it back.
   */
  CompletableFuture<MemorySegment> takeBucket(int count) {
    return spareBucket(count)
        .map(CompletableFuture::completedFuture)
        .orElseGet(() -> on(nextThread(), () -> takeBucketHere(count)));
  }

  /** As {@link #takeBucket}, within a call that this class runs. */
  MemorySegment takeBucketHere(int count) {
    Optional<MemorySegment> spare = spareBucket(count);
    if (spare.isPresent()) {
      return spare.get();
    }
    // Powers of two let pieces of similar lengths share their buckets.
    long length = Math.min(Long.highestOneBit(2L * count - 1), bucketLength());
    MemorySegment bucket = replica.allocateBucket(Float.BYTES * length, arena);
    synchronized (this) {
      uses++;
    }
    return bucket;
  }

  private synchronized Optional<MemorySegment> spareBucket(int count) {
    Long bytes = spareBuckets.ceilingKey((long) Float.BYTES * count);
    if (closed || bytes == null) {
      return Optional.empty();
    }
    uses++;
    MemorySegment bucket = spareBuckets.get(bytes).pop();
    if (spareBuckets.get(bytes).isEmpty()) {
      spareBuckets.remove(bytes);
    }
    return Optional.of(bucket);
  }

  void giveBack(MemorySegment bucket) {
    synchronized (this) {
      spareBuckets.computeIfAbsent(bucket.byteSize(), _ -> new ArrayDeque<>()).push(bucket);
    }
    leave();
  }

  /** Refuses further calls, and completes once all vectors and buckets are freed. */
  CompletableFuture<Void> close() {
    List<Vector> open;
    synchronized (this) {
      if (closed) {
        return released;
      }
      closed = true;
      open = List.copyOf(vectors);
    }
    open.forEach(Vector::close);
    leave();
    return released;
  }

  /** A vector that may be closed at any time. It is freed after its last use. */
  final class Vector {
    private final ReplicaVector values;

    /** The running uses, and 1 until the close. Guarded by the enclosing object. */
    private int users = 1;

    private Vector(ReplicaVector values) {
      this.values = values;
    }

    /**
     * Runs {@code work}, within a call that the enclosing object runs.
     *
     * @throws RefusedException if this vector is closed
     */
    void use(Consumer<ReplicaVector> work) {
      synchronized (ReplicaAccess.this) {
        if (!vectors.contains(this)) {
          throw new RefusedException("the vector is no longer needed");
        }
        users++;
      }
      try {
        work.accept(values);
      } finally {
        release();
      }
    }

    void close() {
      synchronized (ReplicaAccess.this) {
        if (!vectors.remove(this)) {
          return;
        }
      }
      release();
    }

    private void release() {
      synchronized (ReplicaAccess.this) {
        if (--users > 0) {
          return;
        }
      }
      offLoop(this::free);
    }

    private void free() {
      try {
        values.close();
      } catch (RuntimeException e) {
        log.debug("vector of a replica not freed", e);
        noteBroken(e);
      } finally {
        leave();
      }
    }
  }
}
