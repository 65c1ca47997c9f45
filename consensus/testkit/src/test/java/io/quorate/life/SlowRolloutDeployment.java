package io.quorate.life;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.Environment;
import io.quorate.core.codec.Codec;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.StartPosition;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.sim.DiskOptions;
import io.quorate.replication.training.GradientFunction;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.TrainingJob;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingModel;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.TrainingWorker;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.stream.LongStream;

/**
 * Three nodes whose restarts are minutes apart, and change the settings of a training job. Each
 * stop begins during work under a lock, which stores an invoice and then publishes it.
 */
final class SlowRolloutDeployment extends Deployment<Cluster> {
  private static final TrainingOptions JOB = TrainingOptions.of("ranker", "v1", 1, 1);
  private static final Duration STEP_TIME = Duration.ofSeconds(5);
  private static final float FIRST_RATE = 1;
  private static final float CANARY_RATE = 8;
  private static final float LAST_RATE = 0.5f;

  /** The result of the job in the last process of each node. */
  private final Map<String, CompletableFuture<TrainingModel>> models = new TreeMap<>();

  /** The only parameter before each step. A step adds its learning rate. */
  private final Map<Long, Float> trajectory = new TreeMap<>();

  private final List<String> billed = new ArrayList<>();
  private final Set<String> delivered = new TreeSet<>();
  private int nextInvoice;

  private float rate = FIRST_RATE;
  private final long steps = 300;

  /** The locked work that was running when the last stop began. */
  private CompletableFuture<Void> interrupted = CompletableFuture.allOf();

  SlowRolloutDeployment(long seed) {
    super(seed, 3, DiskOptions.defaults());
  }

  @Override
  CompletableFuture<Cluster> open(Cluster cluster) {
    if (!restoring) {
      models.put(cluster.environment().self().value(), openJob(cluster).model());
    }
    MessageBus bus = cluster.topics();
    SubscribeOptions mailers = SubscribeOptions.group("mailers").withStart(StartPosition.EARLIEST);
    return cluster
        .ready()
        .thenCompose(ready -> bus.create("billed", OrdersWorkload.ORDERS))
        .thenCompose(
            created -> bus.subscribe("billed", mailers, one -> delivered.add(one.message().text())))
        .thenApply(subscribed -> cluster);
  }

  private TrainingJob openJob(Cluster cluster) {
    Environment node = cluster.environment();
    GradientFunction<Long> gradient =
        (parameters, step, sum, context) -> {
          simulation.takeTime(STEP_TIME);
          trajectory.put(step, parameters[0]);
          sum[0] -= 1;
          return new Loss(1, 1);
        };
    return TrainingJob.open(
        cluster,
        JOB,
        TrainingMaster.builder(node, JOB, Optimizer.sgd(rate))
            .initial(new float[1])
            .run(0)
            .steps(steps)
            .acceptOtherSettings(),
        TrainingWorker.builder(node, JOB, gradient, new StepNumberBatches()).parameters(1));
  }

  @Override
  void live() {
    load("billing", Duration.ofSeconds(20), cluster -> bill(cluster, new CompletableFuture<>()));
    upgrade(Duration.ofMinutes(1));

    String canary = SimulatedSite.pick(initialMembers, random);
    rate = CANARY_RATE;
    deploy(canary, 3);
    rate = FIRST_RATE;
    deploy(canary, 1);

    rate = LAST_RATE;
    rollOut(10);
    initialMembers.forEach(name -> verify(name, STEP_TIME.multipliedBy(steps)));
    rollOut(2);
    verify("n3", Duration.ofMinutes(3));

    List<String> saved = List.copyOf(billed);
    restoreIntoNewCluster(backUp(), () -> billed.retainAll(saved));
    initialMembers.forEach(name -> verify(name, Duration.ofMinutes(1)));
    replace("n1", "n4");
    verify("n4", Duration.ofMinutes(1));
  }

  private void rollOut(int longestMinutes) {
    boolean slowStart = random.nextBoolean();
    deploy("n1", slowStart ? longestMinutes : 1);
    deploy("n2", slowStart ? 1 : longestMinutes);
    deploy("n3", 1);
  }

  private void deploy(String name, int pauseMinutes) {
    eventLog.tell(name + " gets the rate " + rate + " and " + steps + " steps");
    restart(name);
    simulation.run(Duration.ofMinutes(pauseMinutes));
  }

  @Override
  void prepareStop(String name) {
    verifyInterruptedWork();
    super.prepareStop(name);
    CompletableFuture<Void> locked = new CompletableFuture<>();
    interrupted = begin(name, cluster -> bill(cluster, locked));
    await("taking the lock on " + name, CALL_LIMIT, locked);
  }

  private CompletableFuture<Void> bill(Cluster cluster, CompletableFuture<Void> locked) {
    String invoice = "k" + nextInvoice++;
    ConsistentStore<String, String> invoices = invoices(cluster);
    return cluster
        .coordination()
        .lock("billing")
        .withLock(
            CALL_LIMIT,
            held -> {
              CompletableFuture<String> amount = new CompletableFuture<>();
              Retry.later(cluster.environment(), 2_000, () -> amount.complete("250"));
              locked.complete(null);
              return amount
                  .thenCompose(due -> invoices.put(invoice, due))
                  .thenCompose(stored -> cluster.topics().publish("billed", Message.of(invoice)));
            })
        .thenRun(() -> billed.add(invoice));
  }

  private static ConsistentStore<String, String> invoices(Cluster cluster) {
    return cluster.store("invoices", Codec.STRING, Codec.STRING);
  }

  private void verifyInterruptedWork() {
    await("the locked work of a closing node", CALL_LIMIT, interrupted);
  }

  private void verify(String name, Duration trainingLimit) {
    verifyInterruptedWork();
    TrainingModel model = await("the job on " + name, trainingLimit, models.get(name));
    assertThat(model.step()).as("the steps of the model on %s", name).isEqualTo(steps);
    assertThat(model.parameters()).containsExactly(trajectory.get(steps - 1) + LAST_RATE);
    List<Float> rates =
        LongStream.range(1, steps)
            .mapToObj(step -> trajectory.get(step) - trajectory.get(step - 1))
            .toList();
    assertThat(rates)
        .as("the rate of each step")
        .containsOnly(FIRST_RATE, LAST_RATE)
        .isSortedAccordingTo(Comparator.reverseOrder());

    List<String> owed = List.copyOf(billed);
    Map<String, String> stored =
        call("reading the invoices", name, cluster -> StoresWorkload.contents(invoices(cluster)));
    assertThat(stored.keySet()).as("stored invoices").containsAll(owed);
    // A message that went to a destroyed node is delivered again only after a timeout.
    within(Duration.ofMinutes(1), () -> delivered.containsAll(owed));
    assertThat(delivered).as("delivered invoices").containsAll(owed);
  }
}
