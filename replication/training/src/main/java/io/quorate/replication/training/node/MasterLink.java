package io.quorate.replication.training.node;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.remote.BulkTraffic;
import io.quorate.core.remote.RangeCopy;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.TrainingException;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.core.AllReduceMembership;
import io.quorate.replication.training.core.ByteArraySlice;
import io.quorate.replication.training.core.DataDescription;
import io.quorate.replication.training.core.JobDescription;
import io.quorate.replication.training.core.PeerMessage;
import io.quorate.replication.training.core.ReplicaMessage;
import io.quorate.replication.training.core.ShardComputer;
import io.quorate.replication.training.core.TrainingMessage;
import java.nio.ByteOrder;
import java.nio.FloatBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.function.BiFunction;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A worker's client for its master: joins the job, sends requests, and caches the parameters of the
 * newest step. Belongs to the worker's event loop.
 */
final class MasterLink {
  /** The master has permanently rejected this worker. */
  static final class RejectedWorkerException extends RuntimeException {
    RejectedWorkerException(String reason) {
      super(reason);
    }
  }

  /** The requested data is no longer needed; other lanes of this worker may continue. */
  static final class OverException extends RuntimeException {
    OverException(String reason) {
      super(reason);
    }
  }

  /** The silence of the master after which the worker logs a warning, and repeats it. */
  private static final long WARNING_NANOS = 30_000_000_000L;

  /** The attempts for one piece of a transfer. */
  private static final int MAX_ATTEMPTS = 5;

  /** A slice is passed on in waves, so that one is relayed while the next leaves the master. */
  private static final int MAX_WAVES = 16;

  private static final int MIN_WAVE_ENTRIES = 1 << 10;

  /** A worker that has missed a step may soon miss another, so it delays the fetch of the state. */
  private static final int STEADY_STEPS = 8;

  private static final Logger log = LoggerFactory.getLogger(MasterLink.class);

  private final Scope scope;

  private final TrainingOptions options;
  private final WorkerData<?> data;
  private final int parameters;

  private final LeaderLookup leader;
  private final Optional<ReplicaSession> session;

  /** Set before the first request. */
  private TrainingRequestSender sender;

  private Optional<WorkerHost> host;
  private Executor dataThread;
  private Environment environment;

  /** The peer of {@link #uploads} and {@link #downloads}; all are null before the first master. */
  private NodeId transferPeer;

  private RangeCopy uploads;
  private RangeCopy downloads;
  private RangeCopy relayed;

  /** True if the master understands {@link PeerMessage}. */
  private boolean offered;

  /** The last commit that this worker would have applied if it had had the optimizer's state. */
  private Optional<PeerMessage.Commit> missed = Optional.empty();

  /** The first step in which this worker may fetch the optimizer's state. */
  private long steadyStep;

  /** The roster of the last committed step, whose members pass on the next parameters. */
  private Optional<PeerMessage.Roster> relays = Optional.empty();

  /** The time of the master's last answer, and of the last warning about its silence. */
  private long heardNanos;

  private long warnedNanos;

  private Optional<NodeId> joinedTo = Optional.empty();
  private long term = -1;

  /** Counts the times that this worker has joined a master. */
  private long joins;

  private final CompletableFuture<Void> welcomed = new CompletableFuture<>();

  private Optional<CompletableFuture<Void>> joining = Optional.empty();
  private SharedModel model = SharedModel.none();
  private final Residuals residuals = new Residuals();

  /**
   * Creates a client for the master.
   *
   * @param data of this worker, for comparison with others
   */
  MasterLink(
      Scope scope,
      TrainingOptions options,
      WorkerData<?> data,
      int parameters,
      LeaderLookup leader,
      Optional<ReplicaSession> session) {
    this.session = session;
    this.options = options;
    this.data = data;
    this.parameters = parameters;
    this.scope = scope;
    this.heardNanos = scope.nowNanos();
    this.warnedNanos = heardNanos;
    this.leader = leader;
  }

  TrainingOptions options() {
    return options;
  }

  /** Sends all requests through {@code sender}. */
  void open(Environment environment, TrainingRequestSender sender, Optional<WorkerHost> host) {
    this.host = host;
    this.sender = sender;
    this.dataThread = environment.blockingExecutor("training-data");
    this.environment = environment;
    this.relayed =
        RangeCopy.ofArrays(environment, scope, NodeId.of("training.relays"), () -> false);
  }

  TrainingRequestSender sender() {
    return sender;
  }

  /** The number of times that this worker has joined a master. */
  long joins() {
    return joins;
  }

  /** Warns from time to time while no master answers; {@code cause} is the last failure. */
  void warnIfAlone(Throwable cause) {
    long nowNanos = scope.nowNanos();
    if (nowNanos - heardNanos > WARNING_NANOS && nowNanos - warnedNanos > WARNING_NANOS) {
      warnedNanos = nowNanos;
      log.warn(
          "no master, worker is waiting job={} node={} since={} reason={}",
          options.job(),
          sender.self(),
          Duration.ofNanos(nowNanos - heardNanos),
          FailureInspector.text(cause));
    }
  }

  /** Completes when a master first accepts this worker. Thread-safe. */
  CompletableFuture<Void> welcomed() {
    return welcomed;
  }

  long term() {
    return term;
  }

  /** A request for a lane's next task that is on its way. */
  record EarlyPoll(long joins, CompletableFuture<TrainingMessage> answer) {}

  /** Requests the next task right behind the result of {@code done}; empty without an offer. */
  Optional<EarlyPoll> pollAfter(TrainingMessage.Work done) {
    return offered
        ? Optional.of(new EarlyPoll(joins, ask(new PeerMessage.Next(done))))
        : Optional.empty();
  }

  /** The master's answer to {@code early} if that is still valid, or else to a new poll. */
  CompletableFuture<TrainingMessage> poll(int lane, Optional<EarlyPoll> early) {
    return early
        .filter(sent -> sent.joins == joins)
        .map(EarlyPoll::answer)
        .orElseGet(() -> ask(new TrainingMessage.Poll(term, lane)));
  }

  /** Completes once this worker has joined the present master. */
  CompletableFuture<Void> joined() {
    CompletableFuture<Optional<NodeId>> answer = leader.ask();
    if (joining.isPresent() && !joining.get().isDone()) {
      return joining.get();
    }
    if (joinedTo.isPresent() && joinedTo.equals(leader.last())) {
      // A new leader counts as soon as the answer has come.
      return CompletableFuture.completedFuture(null);
    }
    return answer.thenCompose(this::join);
  }

  private CompletableFuture<Void> join(Optional<NodeId> leader) {
    if (leader.isEmpty()) {
      return CompletableFuture.failedFuture(new TrainingException("the job has no leader"));
    }
    if (leader.equals(joinedTo)) {
      return CompletableFuture.completedFuture(null);
    }
    if (joining.isEmpty() || joining.get().isDone()) {
      joining =
          Optional.of(
              agreeOnData(leader.get())
                  .thenCompose(agreed -> joinWithData(leader.get(), agreed))
                  .thenAccept(answer -> welcome(leader, answer))
                  .thenCompose(welcomed -> offer()));
    }
    return joining.get();
  }

  /** Prepares the data with the pinned settings of the job, and returns its description. */
  private CompletableFuture<String> agreeOnData(NodeId master) {
    if (DataDescription.pinned(data.description()).isEmpty()) {
      return CompletableFuture.completedFuture(data.description());
    }
    return ask(master, new PeerMessage.Data(data.description()).encode())
        .thenCompose(answer -> prepare(((PeerMessage.Data) answer).description()));
  }

  private CompletableFuture<String> prepare(String jobData) {
    return new DataReader(scope, dataThread, options.limits().maxFailures())
        .read(() -> data.prepare(jobData))
        .exceptionally(failure -> {
          throw new RejectedWorkerException(
              "the data of the job, with "
                  + DataDescription.pinned(jobData)
                  + ", cannot be opened: "
                  + FailureInspector.text(FailureInspector.cause(failure)));
        });
  }

  private CompletableFuture<TrainingMessage> joinWithData(NodeId master, String description) {
    String all = DataDescription.append(JobDescription.of(options), description);
    return ask(master, new TrainingMessage.Join(all, parameters).encode());
  }

  private void welcome(Optional<NodeId> leader, TrainingMessage answer) {
    if (answer instanceof TrainingMessage.Rejected rejected) {
      throw new RejectedWorkerException(rejected.reason());
    }
    if (answer instanceof TrainingMessage.JoinAgain) {
      throw new TrainingException("the master expects other pinned settings, or another run");
    }
    if (answer instanceof TrainingMessage.OtherData other) {
      throw new RejectedWorkerException(other.reason());
    }
    if (answer instanceof TrainingMessage.Welcome welcome && welcome.term() >= term) {
      joinedTo = leader;
      leader.filter(master -> !master.equals(transferPeer)).ifPresent(this::openTransfers);
      term = welcome.term();
      joins++;
      data.commit();
      offered = false;
      welcomed.complete(null);
      // The master has released this worker's shards, and may have changed the history.
      residuals.clear();
      relays = Optional.empty();
      steadyStep = 0;
      model = SharedModel.none();
    } else {
      throw new TrainingException("master " + leader + " has an outdated term");
    }
  }

  private void openTransfers(NodeId master) {
    transferPeer = master;
    uploads =
        RangeCopy.ofArrays(environment, scope, master, () -> sender.channel().isCrowded(master));
    // Downloaded pieces wait in the master's queue, which a worker cannot see.
    downloads = RangeCopy.ofArrays(environment, scope, master, () -> false);
  }

  private CompletableFuture<Void> offer() {
    boolean replicates = AllReduceMembership.isPossible(options, parameters);
    TrainingMessage offer =
        session.isPresent()
            ? new ReplicaMessage.StateOffer(
                term, sender.advertised(), session.get().join(term, sender))
            : new PeerMessage.Offer(term, sender.advertised(), replicates);
    return ask(offer)
        .handle((answer, failure) -> {
          if (answer instanceof TrainingMessage.Rejected rejected) {
            throw new RejectedWorkerException(rejected.reason());
          }
          offered = answer instanceof TrainingMessage.Taken;
          // A master of 0.3.0 refuses replicas. After a lost answer, the worker joins again.
          boolean isRefused = FailureInspector.cause(failure) instanceof RefusedException;
          if (failure != null && (session.isPresent() || !isRefused)) {
            leave();
          }
          return null;
        });
  }

  /** Hands over the residuals, and tells the master, if there is one, that this worker stops. */
  CompletableFuture<TrainingMessage> sayGoodBye() {
    CompletableFuture<?> handed =
        offered && options.codec().isStateful()
            ? ask(new PeerMessage.Leaving(term)).thenCompose(this::handOver)
            : CompletableFuture.completedFuture(null);
    // Without the residuals, the master returns to its last anchor and reports that.
    return handed.handle((done, failure) -> new TrainingMessage.Leave(term)).thenCompose(this::ask);
  }

  private CompletableFuture<?> handOver(TrainingMessage answer) {
    CompletableFuture<?> all = CompletableFuture.completedFuture(null);
    if (answer instanceof PeerMessage.Handover wanted) {
      for (TrainingMessage.Work work : wanted.residuals()) {
        all =
            all.thenCompose(done ->
                residuals
                    .find(work.step(), work.shard())
                    .map(ShardComputer::dense)
                    .map(result -> deliver(work, result, () -> true, () -> {}))
                    .orElseGet(() -> CompletableFuture.completedFuture(false)));
      }
    }
    return all;
  }

  /** The master does not know this worker any more. */
  void leave() {
    joinedTo = Optional.empty();
  }

  /** Asks the master that this worker has joined. */
  CompletableFuture<TrainingMessage> ask(TrainingMessage message) {
    return ask(message.encode());
  }

  private CompletableFuture<TrainingMessage> ask(byte[] message) {
    return joinedTo
        .map(master -> ask(master, message))
        .orElseGet(() ->
            CompletableFuture.failedFuture(new TrainingException("not connected to a master")));
  }

  private CompletableFuture<TrainingMessage> ask(NodeId master, byte[] message) {
    long sentNanos = scope.nowNanos();
    return sender
        .ask(master, message)
        .thenApply(answer -> {
          heardNanos = scope.nowNanos();
          BulkTraffic.measured(environment, master, heardNanos - sentNanos);
          return answer;
        });
  }

  /**
   * The parameters of a version; several lanes share one transfer. Fails with {@link OverException}
   * if they are no longer needed. To be released when they have been used.
   *
   * @param inRound true if the workers add the gradients of this step
   * @param supplied the parameters, if they have come with a task
   */
  SharedModel model(long version, boolean inRound, Optional<ByteArraySlice> supplied) {
    if (!model.isOf(term, version)) {
      // Only a worker that keeps pace fetches the optimizer's state, which is larger.
      int count =
          missed
              .filter(
                  last -> inRound && last.round().step() + 1 == version && version >= steadyStep)
              .map(PeerMessage.Commit::slots)
              .orElse(0);
      float[] room = model.isFree() ? model.values() : new float[parameters];
      float[][] slots = new float[count][parameters];
      // A new replica fetches everything from the master, since a paused relay would delay it.
      List<NodeId> owners = inRound && count == 0 ? owners(version) : List.of();
      List<CompletableFuture<?>> waves = new ArrayList<>();
      CompletableFuture<float[]> arrived =
          supplied
              .map(floats -> take(floats, room))
              .orElseGet(() ->
                  owners.isEmpty()
                      ? copy(version, inRound, room)
                      : fetchWaves(version, owners, waves, room));
      for (int i = 0; i < count; i++) {
        int slot = i;
        arrived = arrived.thenCompose(before -> fetch(version, 1 + slot, slots[slot]));
      }
      model = new SharedModel(term, version, room, slots, arrived.thenApply(all -> room));
      model.relayAfter(waves);
    }
    model.use();
    return model;
  }

  /**
   * Uses the array of this node's master for {@code version}, if there is one. It changes only once
   * the step has its total, and then no further result counts.
   */
  void borrowModel(long version) {
    host.filter(any -> !model.isOf(term, version))
        .flatMap(master -> master.parameters(version))
        .ifPresent(values -> model = SharedModel.borrowed(term, version, values));
  }

  /** The number of the optimizer's state vectors that this worker has. */
  int slots() {
    return model.slots().length;
  }

  void committed(PeerMessage.Roster roster) {
    long step = roster.round().step();
    if (relays.filter(last -> last.round().step() + 1 < step).isPresent()) {
      steadyStep = step + STEADY_STEPS;
    }
    relays = Optional.of(roster);
  }

  /** The workers that each pass on one slice of {@code version}; empty if there are too few. */
  private List<NodeId> owners(long version) {
    return relays
        .filter(last -> last.round().step() + 1 == version && last.members().size() > 2)
        .stream()
        .flatMap(last -> last.members().stream().map(PeerMessage.Member::id))
        .toList();
  }

  private int waves(List<NodeId> owners) {
    int entries = parameters / Math.max(1, owners.size());
    return Math.max(1, Math.min(MAX_WAVES, entries / MIN_WAVE_ENTRIES));
  }

  private RangeCopy.Range slice(int owner, int owners) {
    return new RangeCopy.Range(
        Float.BYTES * ((long) parameters * owner / owners),
        Float.BYTES * (parameters * (owner + 1L) / owners));
  }

  /** Fetches the parameters, and adds the arrival of each wave of its slice to {@code own}. */
  private CompletableFuture<float[]> fetchWaves(
      long version, List<NodeId> owners, List<CompletableFuture<?>> own, float[] into) {
    CompletableFuture<?> all = CompletableFuture.allOf();
    CompletableFuture<TrainingMessage> failed = new CompletableFuture<>();
    int waves = waves(owners);
    int waveBytes = Float.BYTES * Math.min(parameters / waves, 1 << 24);
    int flying = 0;
    for (int i = 0; i < waves; i++) {
      int wave = i;
      // With few waves in flight, the master serves all workers in turn. The window was measured
      // on sums, which also wait for other members, so half of it suffices.
      flying += sender.window().admits(flying, 2 * waveBytes) ? 1 : 0;
      CompletableFuture<?> mine =
          (i < flying ? CompletableFuture.allOf() : own.get(i - flying))
              .thenCompose(turn -> fetchWave(version, owners, wave, true, failed, into));
      own.add(i == 0 ? mine : CompletableFuture.allOf(own.get(i - 1), mine));
      // Earlier requests could fill the node's budget, and keep back the wave that others wait for.
      all =
          CompletableFuture.allOf(
              all,
              own.get(i).thenCompose(any -> fetchWave(version, owners, wave, false, failed, into)));
    }
    return all.thenApply(done -> into).exceptionallyCompose(failure -> fetch(version, 0, into));
  }

  /** Fetches a wave of this worker's {@code own} slice, or else of all other slices. */
  private CompletableFuture<Void> fetchWave(
      long version,
      List<NodeId> owners,
      int wave,
      boolean own,
      CompletableFuture<TrainingMessage> failed,
      float[] into) {
    int self = owners.indexOf(sender.self());
    int waves = waves(owners);
    List<Integer> wanted =
        IntStream.range(own ? 0 : 1, own ? 1 : owners.size())
            .mapToObj(i -> (self + i) % owners.size())
            .toList();
    List<RangeCopy.Range> ranges =
        wanted.stream().map(i -> slice(i * waves + wave, owners.size() * waves)).toList();
    return transfer(
        own ? downloads : relayed,
        ranges,
        () -> own,
        pieces(
            version,
            0,
            into,
            (piece, request) ->
                own
                    ? ask(request)
                    : askRelay(owners.get(wanted.get(piece.range())), request, failed)));
  }

  /** Sends nothing once a relay has {@code failed}, since each wave would wait for its timeout. */
  private CompletableFuture<TrainingMessage> askRelay(
      NodeId relay, byte[] request, CompletableFuture<TrainingMessage> failed) {
    return failed.isDone()
        ? failed
        : sender
            .ask(relay, request)
            .whenComplete((answer, failure) ->
                Optional.ofNullable(failure).ifPresent(failed::completeExceptionally));
  }

  /** Answers another worker's request for a part of this worker's slice. */
  CompletableFuture<byte[]> relay(TrainingMessage.Fetch fetch) {
    List<NodeId> owners = owners(fetch.version());
    // The index of the last entry's range, by the inverse of slice().
    long end = (long) fetch.from() + fetch.count();
    int waves = waves(owners);
    long last = (end * owners.size() * waves - 1) / parameters;
    int self = owners.indexOf(sender.self());
    if (owners.isEmpty()
        || fetch.term() != term
        || model.isAfter(fetch.version())
        || (long) Float.BYTES * fetch.from() < slice(self, owners.size()).from()
        || last / waves != self) {
      return CompletableFuture.failedFuture(
          new RefusedException("worker " + sender.self() + " does not relay " + fetch));
    }
    SharedModel shared = model(fetch.version(), true, Optional.empty());
    return shared
        .wave((int) (last % waves))
        .thenApply(arrived ->
            TrainingMessage.Floats.encode(
                shared.values(),
                fetch.from(),
                fetch.count(),
                fetch.order(),
                sender.channel()::array))
        .whenComplete((bytes, failure) -> shared.release());
  }

  /** Takes the committed step by {@code apply} if this worker has the whole state before it. */
  CompletableFuture<?> advance(
      PeerMessage.Commit commit,
      boolean hasTotal,
      BiFunction<float[], float[][], CompletableFuture<float[]>> apply) {
    long step = commit.round().step();
    float[][] slots = model.slots();
    if (!hasTotal
        || !model.isOf(term, step)
        || !model.arrived().isDone()
        || slots.length != commit.slots()) {
      missed = Optional.of(commit);
      return CompletableFuture.allOf();
    }
    // A cancelled gradient may still be reading the parameters.
    float[] room = model.isFree() ? model.values() : model.values().clone();
    model = new SharedModel(term, step + 1, room, slots, apply.apply(room, slots));
    return model.arrived();
  }

  /**
   * The residual that the codec kept for a shard before {@code step}, from this worker or the
   * master.
   */
  CompletableFuture<float[]> residualOf(long step, int shard) {
    if (!options.codec().isStateful()) {
      return CompletableFuture.completedFuture(new float[0]);
    }
    return residuals
        .find(step, shard)
        .map(CompletableFuture::completedFuture)
        .orElseGet(() -> fetch(step, 1 + shard, new float[parameters]));
  }

  void remember(long step, int shard, float[] before, float[] after) {
    if (options.codec().isStateful()) {
      residuals.remember(step, shard, before, after);
    }
  }

  private CompletableFuture<float[]> take(ByteArraySlice floats, float[] into) {
    return CompletableFuture.<TrainingMessage>completedFuture(new TrainingMessage.Floats(floats))
        .thenAccept(answer ->
            TrainingRequestSender.content(answer, Float.BYTES * parameters).toFloats(into, 0))
        .thenApply(copied -> into);
  }

  /** Copies the parameters straight from this node's master, if a round makes that safe. */
  private CompletableFuture<float[]> copy(long version, boolean inRound, float[] into) {
    return host.filter(any -> inRound)
        .flatMap(master -> master.parameters(version))
        .map(own ->
            scope.<float[]>blocking(dataThread, () -> FloatBuffer.wrap(into).put(own).array()))
        .orElseGet(() -> fetch(version, 0, into));
  }

  /** Fetches a vector from the master; see {@link TrainingMessage.Fetch}. */
  private CompletableFuture<float[]> fetch(long version, int vector, float[] into) {
    return transfer(
            downloads,
            List.of(slice(0, 1)),
            () -> true,
            pieces(version, vector, into, (piece, request) -> ask(request)))
        .thenApply(done -> into);
  }

  /** Copies each piece of a vector from the answer of {@code source}. */
  private Function<RangeCopy.Piece, CompletableFuture<Void>> pieces(
      long version,
      int vector,
      float[] into,
      BiFunction<RangeCopy.Piece, byte[], CompletableFuture<TrainingMessage>> source) {
    long own = term;
    return piece -> {
      int from = (int) (piece.offset() / Float.BYTES);
      int count = piece.bytes() / Float.BYTES;
      ByteOrder order = offered ? ByteOrder.LITTLE_ENDIAN : ByteOrder.BIG_ENDIAN;
      return source
          .apply(
              piece, new TrainingMessage.Fetch(own, version, vector, from, count, order).encode())
          .thenAccept(answer -> {
            if (!(answer instanceof TrainingMessage.Floats)) {
              throw new OverException("version " + version + " is over");
            }
            ByteArraySlice floats = TrainingRequestSender.content(answer, piece.bytes());
            floats.toFloats(into, from, order);
            sender.channel().recycle(floats.array());
          });
    };
  }

  /** Moves each piece by {@code move}, and repeats failed pieces while they are {@code wanted}. */
  private CompletableFuture<Void> transfer(
      RangeCopy copy,
      List<RangeCopy.Range> ranges,
      BooleanSupplier wanted,
      Function<RangeCopy.Piece, CompletableFuture<Void>> move) {
    return copy.run(
        ranges,
        new RangeCopy.Mover() {
          @Override
          public CompletableFuture<byte[]> request(RangeCopy.Piece piece, byte[] nothing) {
            return move.apply(piece).thenApply(moved -> nothing);
          }

          @Override
          public boolean resumes(RangeCopy.Gap gap) {
            return gap.attempts() < MAX_ATTEMPTS && wanted.getAsBoolean() && hasSameLeader();
          }
        });
  }

  private boolean hasSameLeader() {
    return joinedTo.isPresent() && joinedTo.equals(leader.last());
  }

  /**
   * Hands in a result; completes with false if the master no longer wants it.
   *
   * @param onSent runs when the last piece has been sent
   */
  CompletableFuture<Boolean> deliver(
      TrainingMessage.Work work,
      ShardComputer.Computed result,
      BooleanSupplier wanted,
      Runnable onSent) {
    int total = result.bytes().length();
    Loss loss = result.loss();
    Function<RangeCopy.Piece, CompletableFuture<Void>> move =
        piece -> {
          int from = (int) piece.offset();
          ByteArraySlice content = new ByteArraySlice(result.bytes().array(), from, piece.bytes());
          byte[] message =
              new TrainingMessage.Part(
                      work, from, total, loss.sum(), loss.weight(), result.crc(), content)
                  .encode(sender.channel()::array);
          CompletableFuture<TrainingMessage> asked = ask(message);
          if (from + piece.bytes() == total) {
            onSent.run();
          }
          return asked.thenAccept(answer -> {
            sender.channel().recycle(message);
            if (!(answer instanceof TrainingMessage.Taken)) {
              throw new OverException("the master no longer wants the result");
            }
          });
        };
    return transfer(uploads, List.of(new RangeCopy.Range(0, total)), wanted, move)
        .handle((delivered, failure) -> {
          if (failure != null && !(FailureInspector.cause(failure) instanceof OverException)) {
            throw new CompletionException(FailureInspector.cause(failure));
          }
          return failure == null;
        });
  }
}
