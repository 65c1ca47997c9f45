package io.quorate.examples.distance;

import static io.quorate.examples.distance.Layout.A;
import static io.quorate.examples.distance.Layout.B;
import static io.quorate.examples.distance.Layout.C;
import static io.quorate.examples.distance.Layout.NODES;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.RaftOptions;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.codec.Codec;
import io.quorate.core.transport.Endpoint;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Request;
import io.quorate.replication.checkpoint.CheckpointOptions;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.checkpoint.SaveProgress;
import io.quorate.replication.checkpoint.ShardSource;
import io.quorate.replication.eventual.EventualOptions;
import io.quorate.replication.eventual.EventualStore;
import io.quorate.replication.quorum.Placement;
import io.quorate.replication.quorum.PlacementChange;
import io.quorate.replication.quorum.PlacementRegister;
import io.quorate.replication.quorum.QuorumOptions;
import io.quorate.replication.quorum.QuorumStore;
import io.quorate.replication.training.BatchSource;
import io.quorate.replication.training.GradientFunction;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.TrainingWorker;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.stream.LongStream;

/** The components of one node, on default options. The same code runs in every {@link World}. */
final class Site {
  static final int VALUE_BYTES = 10_000;

  /** Each step sends the parameters one way and the gradient the other. */
  static final int STEPS = 2;

  /** The operations beside a transfer: requests that touch no disk, and writes to both its ends. */
  static final int ECHOES = 0;

  static final int WRITES = 1;

  private static final int WRITES_AT_ONCE = 64;
  private static final long PAUSE_NANOS = 20_000_000;

  /** More than one packet, which would overtake a simulated queue but not that of the proxy. */
  private static final int SMALL_BYTES = 1_600;

  private static final TrainingOptions JOB = TrainingOptions.of("job", "v1", 1, 1);

  /** Each command has a number as its argument and as its result. */
  enum Command {
    /** Stores so many values. */
    FILL,
    /** Waits until this node has so many values. */
    AWAIT,
    /** Begins this node's part in a transfer of so many bytes. */
    SEND,
    /** Ends a period of the operations beside a transfer; returns 0 unless both kinds succeeded. */
    PERIOD,
    /** These return the nanoseconds of {@link #ECHOES} or {@link #WRITES} in the last period. */
    MEAN,
    MEDIAN,
    /** Each of these returns the nanoseconds of one operation. */
    WRITE,
    LEASE_READ,
    QUORUM_WRITE,
    QUORUM_READ
  }

  private final Environment environment;
  private final Subject subject;
  private final EventLoop loop;
  private final List<Sampler> samplers;
  private final byte[] value = new byte[VALUE_BYTES];

  /** Null unless the subject needs them. */
  private ConsistentStore<String, byte[]> store;

  private CompletableFuture<QuorumStore<String, byte[]>> quorum;
  private CompletableFuture<EventualStore<String, byte[]>> eventual;
  private CheckpointStore checkpoints;

  /** Has a replica at each end of the link, so a write needs both. Null on {@link Layout#B}. */
  private CompletableFuture<QuorumStore<String, byte[]>> beside;

  private long writesBeside;

  Site(Environment environment, Subject subject) {
    this.environment = environment;
    this.subject = subject;
    this.loop = environment.eventLoop("site");
    new SplittableRandom(1).nextBytes(value);
    Handler answering =
        new Handler() {
          @Override
          public void onRequest(Request request) {
            request.respond(new byte[0]);
          }
        };
    Endpoint echo = environment.transport().open("echo", loop, answering);
    byte[] small = new byte[SMALL_BYTES];
    this.samplers =
        List.of(
            new Sampler(loop, () -> timed(() -> echo.request(C, small, World.LIMIT))),
            new Sampler(loop, () -> timed(this::writeBeside)));
    open();
    if (environment.self().equals(A)) {
      samplers.forEach(sampler -> loop.execute(sampler::begin));
    }
  }

  /** Both rounds of a write carry the key, but only the second one the value. */
  private CompletableFuture<?> writeBeside() {
    String key = "k".repeat(SMALL_BYTES) + writesBeside++;
    return beside.thenCompose(its -> its.put(key, new byte[1]));
  }

  private void open() {
    if (!environment.self().equals(B)) {
      beside =
          QuorumStore.open(
              environment,
              Placement.everywhere(1, List.of(A, C)),
              Codec.STRING,
              Codec.BYTES,
              QuorumOptions.in("beside").withName("beside"));
    }
    if (List.of(Subject.SNAPSHOT, Subject.MOVE, Subject.LATENCIES).contains(subject)) {
      Raft raft = Raft.open(environment, RaftOptions.defaults().withLeaderZone("eu"));
      store = ConsistentStore.open(raft, "store", NODES, Codec.STRING, Codec.BYTES);
    }
    QuorumOptions options = QuorumOptions.in("quorum");
    switch (subject) {
      case HINTS, LATENCIES ->
          quorum =
              QuorumStore.open(
                  environment, Placement.everywhere(1, NODES), Codec.STRING, Codec.BYTES, options);
      case MOVE -> {
        PlacementRegister register = PlacementRegister.on(store.item("placement"));
        quorum =
            retry(() -> register.form(Placement.everywhere(1, List.of(A, B))))
                .thenCompose(formed ->
                    QuorumStore.open(environment, register, Codec.STRING, Codec.BYTES, options));
      }
      case REPAIR ->
          eventual =
              EventualStore.open(
                  environment, NODES, Codec.STRING, Codec.BYTES, EventualOptions.in("eventual"));
      case CHECKPOINT -> {
        var peer = environment.self().equals(A) ? C : A;
        checkpoints =
            CheckpointStore.open(
                environment, CheckpointOptions.in("checkpoints").withPeers(List.of(peer), 2));
      }
      default -> {}
    }
  }

  CompletableFuture<Long> perform(Command command, long number) {
    return CompletableFuture.completedFuture(command)
        .thenComposeAsync(
            onLoop ->
                switch (command) {
                  case FILL -> timed(() -> fill(0, number));
                  case AWAIT -> timed(() -> retry(() -> requireValues(number)));
                  case SEND -> timed(() -> send(Math.toIntExact(number)));
                  case PERIOD ->
                      CompletableFuture.completedFuture(
                          samplers.stream().mapToLong(Sampler::endPeriod).min().orElseThrow());
                  case MEAN ->
                      CompletableFuture.completedFuture(samplers.get((int) number).meanNanos());
                  case MEDIAN ->
                      CompletableFuture.completedFuture(samplers.get((int) number).medianNanos());
                  case WRITE -> retry(() -> timed(() -> store.put("key", new byte[100])));
                  case LEASE_READ -> retry(() -> timed(() -> store.get("key", Read.LEASE)));
                  case QUORUM_WRITE ->
                      retry(() -> timed(() -> quorum.thenCompose(s -> s.put("k", new byte[100]))));
                  case QUORUM_READ -> retry(() -> timed(() -> quorum.thenCompose(s -> s.get("k"))));
                },
            loop);
  }

  private CompletableFuture<?> fill(long from, long count) {
    if (from == count) {
      return CompletableFuture.completedFuture(null);
    }
    long to = Math.min(count, from + WRITES_AT_ONCE);
    return CompletableFuture.allOf(
            LongStream.range(from, to)
                .mapToObj(i -> retry(() -> put("key-" + i)))
                .toArray(CompletableFuture<?>[]::new))
        .thenComposeAsync(done -> fill(to, count).thenRun(() -> {}), loop);
  }

  private CompletableFuture<Void> put(String key) {
    CompletableFuture<?> written =
        switch (subject) {
          case SNAPSHOT -> store.put(key, value);
          case REPAIR -> eventual.thenCompose(its -> its.put(key, value));
          default -> quorum.thenCompose(its -> its.put(key, value));
        };
    return written.thenRun(() -> {});
  }

  private CompletableFuture<Void> requireValues(long count) {
    CompletableFuture<Boolean> complete =
        switch (subject) {
          case SNAPSHOT ->
              store.get("key-" + (count - 1), Read.LOCAL).thenApply(v -> v.isPresent());
          case REPAIR -> eventual.thenCompose(its -> its.count()).thenApply(n -> n >= count);
          default ->
              quorum
                  .thenCompose(QuorumStore::status)
                  .thenApply(status -> status.keys() >= count && (count == 0 || status.caughtUp()));
        };
    return complete.thenAccept(isComplete -> {
      if (!isComplete) {
        throw new IllegalStateException("fewer than " + count + " values");
      }
    });
  }

  private CompletableFuture<?> send(int bytes) {
    return switch (subject) {
      case SNAPSHOT -> store.node().snapshot();
      case MOVE -> quorum.thenCompose(its -> its.change(PlacementChange.add(C)));
      case CHECKPOINT ->
          checkpoints.save(
              1, Map.of(), Map.of("w", ShardSource.of(new byte[bytes])), SaveProgress.NONE);
      // The worker fetches the model once, and sends a gradient in each step.
      case GRADIENTS -> train(bytes / ((1 + STEPS) * Float.BYTES));
      default -> throw new IllegalArgumentException(subject + " begins by itself");
    };
  }

  private CompletableFuture<?> train(int parameters) {
    if (environment.self().equals(A)) {
      return TrainingMaster.builder(environment, JOB, Optimizer.sgd(1))
          .initial(new float[parameters])
          .steps(STEPS)
          .open()
          .report();
    }
    GradientFunction<Long> gradient =
        (model, step, sum, context) -> {
          Arrays.fill(sum, 1);
          return new Loss(1, 1);
        };
    BatchSource<Long> batches =
        new BatchSource<>() {
          @Override
          public Long batch(long epoch, long step, int shard, int shards) {
            return step;
          }

          @Override
          public long stepsPerEpoch() {
            return STEPS;
          }
        };
    return TrainingWorker.builder(environment, JOB, gradient, batches)
        .parameters(parameters)
        .master(A)
        .open()
        .ended();
  }

  private CompletableFuture<Long> timed(Supplier<CompletableFuture<?>> operation) {
    long startNanos = environment.clock().monotonicNanos();
    return operation.get().thenApply(done -> environment.clock().monotonicNanos() - startNanos);
  }

  /** Repeats {@code operation} until it succeeds. The world limits the wait. */
  private <T> CompletableFuture<T> retry(Supplier<CompletableFuture<T>> operation) {
    return operation
        .get()
        .exceptionallyComposeAsync(
            failure -> {
              CompletableFuture<Void> paused = new CompletableFuture<>();
              loop.schedule(PAUSE_NANOS, () -> paused.complete(null));
              return paused.thenCompose(later -> retry(operation));
            },
            loop);
  }
}
