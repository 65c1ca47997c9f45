package io.quorate.consensus.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.election.DistributedLock;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.SharedSemaphore;
import io.quorate.core.IndeterminateException;
import io.quorate.core.NodeId;
import io.quorate.core.Registration;
import io.quorate.core.codec.Codec;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.lifecycle.ClosingStage;
import io.quorate.core.pubsub.Delivery;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.sim.SimNode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Work under a lock while its node closes, and requests whose timed wait ends. */
class LockedWorkTest {
  private static final Duration HOUR = Duration.ofHours(1);

  private final Nodes nodes = new Nodes(1, "a", "b", "c");

  @BeforeEach
  void start() {
    nodes.run("a", "b", "c");
  }

  @AfterEach
  void close() {
    nodes.close();
  }

  private DistributedLock lock(String node) {
    return nodes.on(node).coordination().lock("invoices");
  }

  private SharedSemaphore gpus(String node) {
    return nodes.on(node).coordination().semaphore("gpus", 1);
  }

  private DistributedLock.Held take(String node) {
    return nodes.await(lock(node).tryAcquire()).orElseThrow();
  }

  /** Waits on another thread, since the thread of a simulation must not block. */
  private static void waitBriefly(CompletableFuture<?> future) {
    CompletableFuture<Throwable> outcome = new CompletableFuture<>();
    new Thread(
            () -> {
              try {
                future.get(1, TimeUnit.MILLISECONDS);
                outcome.complete(new AssertionError("the future was complete"));
              } catch (Exception e) {
                outcome.complete(e);
              }
            })
        .start();
    assertThat(outcome.join()).isInstanceOf(TimeoutException.class);
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void closing_waits_for_the_work_and_then_releases(boolean permits) {
    CompletableFuture<String> work = new CompletableFuture<>();
    CompletableFuture<String> first = run("a", permits, work);
    nodes.pass(1);
    CompletableFuture<String> second = run("b", permits, CompletableFuture.completedFuture("b"));
    nodes.on("a").shutdown();
    nodes.pass(20);
    assertThat(second).isNotDone();

    work.complete("a");
    nodes.pass(1);

    assertThat(first).isCompletedWithValue("a");
    assertThat(second).isCompletedWithValue("b");
  }

  private CompletableFuture<String> run(
      String node, boolean permits, CompletableFuture<String> work) {
    return permits
        ? gpus(node).withPermits(1, HOUR, kept -> work)
        : lock(node).withLock(HOUR, held -> work);
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void closing_waits_for_a_holder_and_then_releases(boolean permits) {
    Registration held = permits ? nodes.await(gpus("a").tryAcquire(1)).orElseThrow() : take("a");
    CompletableFuture<String> second = run("b", permits, CompletableFuture.completedFuture("b"));
    nodes.on("a").shutdown();
    nodes.pass(20);
    assertThat(second).isNotDone();

    held.close();
    nodes.pass(1);

    assertThat(second).isCompletedWithValue("b");
  }

  @Test
  void a_holder_that_watches_for_the_loss_delays_closing_briefly_and_its_lock_expires() {
    CompletableFuture<Void> lost = take("a").lost();
    CompletableFuture<String> second = run("b", false, CompletableFuture.completedFuture("b"));
    nodes.on("a").shutdown();
    nodes.pass(4);
    assertThat(lost).isNotDone();
    nodes.pass(4);
    assertThat(lost).isCompleted();
    assertThat(nodes.node("a").isRunning()).isFalse();
    assertThat(second).isNotDone();
    nodes.pass(10);
    assertThat(second).isCompletedWithValue("b");
  }

  @Test
  void the_lock_of_work_that_outlasts_the_closing_expires() {
    run("a", false, new CompletableFuture<>());
    nodes.pass(1);
    CompletableFuture<String> second = run("b", false, CompletableFuture.completedFuture("b"));
    nodes.on("a").shutdown();
    nodes.pass(34);
    assertThat(nodes.node("a").isRunning()).isFalse();
    assertThat(second).isNotDone();
    nodes.pass(10);
    assertThat(second).isCompletedWithValue("b");
  }

  @Test
  void a_closing_node_begins_no_work_after_its_running_work_and_says_why() {
    ClosingStage.PUBLISHES.add(nodes.on("a").environment(), CompletableFuture::new);
    nodes.on("a").shutdown();
    nodes.pass(1);

    CompletableFuture<String> late = run("a", true, CompletableFuture.completedFuture("began"));

    assertThat(nodes.await(late.exceptionally(FailureInspector::reason)))
        .contains("the store is closing");
  }

  @Test
  void a_delivery_may_begin_work_on_a_newer_store_while_its_node_closes() {
    CompletableFuture<String> delivery = new CompletableFuture<>();
    ClosingStage.DELIVERIES.add(nodes.on("a").environment(), () -> delivery);
    List<ConsistentStore<Long, String>> stores = new ArrayList<>();
    for (String name : List.of("a", "b", "c")) {
      stores.add(nodes.on(name).store("slots", Codec.LONG, Codec.STRING));
    }
    stores.forEach(store -> nodes.await(store.ready()));
    SharedSemaphore slots = SharedSemaphore.of(stores.get(0), 1, "a", Duration.ofSeconds(10));
    nodes.on("a").shutdown();
    nodes.pass(1);

    CompletableFuture<String> work =
        slots.withPermits(1, HOUR, kept -> CompletableFuture.completedFuture("done"));

    assertThat(nodes.await(work)).isEqualTo("done");
  }

  @Test
  void an_action_and_scoped_work_go_on_after_a_timed_wait() {
    DistributedLock.Held active = take("a");
    CompletableFuture<Void> action =
        lock("b").acquire(HOUR).thenAccept(held -> held.orElseThrow().close());
    CompletableFuture<String> work = run("c", false, CompletableFuture.completedFuture("c"));
    waitBriefly(action);
    waitBriefly(work);
    nodes.pass(2);
    active.close();
    nodes.pass(2);

    assertThat(action).isCompleted();
    assertThat(work).isCompletedWithValue("c");
  }

  @Test
  void a_bare_request_leaves_the_lock_to_others_until_a_caller_waits_again() {
    DistributedLock.Held active = take("a");
    CompletableFuture<Optional<DistributedLock.Held>> bare = lock("b").acquire(HOUR);
    waitBriefly(bare);
    active.close();
    nodes.pass(2);
    take("c").close();

    boolean received = nodes.await(bare.thenApply(held -> held.orElseThrow().isHeld()));
    assertThat(received).isTrue();
  }

  @Test
  void a_lock_that_ends_up_in_a_stage_without_a_caller_is_released() {
    DistributedLock.Held active = take("a");
    CompletableFuture<DistributedLock.Held> stage =
        lock("b").acquire(HOUR).thenApplyAsync(Optional::orElseThrow, Runnable::run).copy();
    waitBriefly(stage);
    active.close();
    nodes.pass(2);

    assertThat(take("c").isHeld()).isTrue();
    assertThatThrownBy(stage::join).hasMessageContaining("released");
  }

  @Test
  void a_subscription_goes_on_after_a_timed_wait() {
    nodes.await(nodes.on("a").topics().create("orders", TopicOptions.of(TopicKind.DURABLE)));
    List<Object> received = new ArrayList<>();
    waitBriefly(
        nodes.on("b").topics().subscribe("orders", SubscribeOptions.defaults(), received::add));
    nodes.pass(2);
    nodes.await(nodes.on("a").topics().publish("orders", Message.of("one")));
    nodes.pass(2);

    assertThat(received).hasSize(1);
  }

  @Test
  void work_is_asked_to_stop_and_keeps_its_lock_until_it_ends() {
    CompletableFuture<DistributedLock.Held> asked = new CompletableFuture<>();
    CompletableFuture<String> work = new CompletableFuture<>();
    CompletableFuture<String> first =
        lock("a")
            .withLock(
                HOUR,
                held -> held.lost().thenRun(() -> asked.complete(held)).thenCompose(told -> work));
    nodes.pass(1);
    CompletableFuture<String> standby = run("b", false, CompletableFuture.completedFuture("b"));

    nodes.on("a").shutdown();
    nodes.pass(4);
    assertThat(asked).isNotDone();
    nodes.pass(2);

    assertThat(asked).isCompletedWithValueMatching(held -> !held.isHeld());
    nodes.pass(20);
    assertThat(standby).isNotDone();
    work.complete("a");
    nodes.pass(1);
    assertAskedToStop(first);
    assertThat(standby).isCompletedWithValue("b");
  }

  private static void assertAskedToStop(CompletableFuture<?> work) {
    assertThatThrownBy(() -> work.getNow(null))
        .hasCauseInstanceOf(IndeterminateException.class)
        .hasMessageContaining("was asked to stop");
  }

  private CompletableFuture<Void> after(Duration time) {
    CompletableFuture<Void> passed = new CompletableFuture<>();
    nodes.simulation.at(time, () -> passed.complete(null));
    return passed;
  }

  /** Returns the number of invoices that are left when the loop ends. */
  private CompletableFuture<Integer> bill(int invoices, BooleanSupplier isHeld) {
    return invoices == 0 || !isHeld.getAsBoolean()
        ? CompletableFuture.completedFuture(invoices)
        : after(Duration.ofMillis(100)).thenCompose(billed -> bill(invoices - 1, isHeld));
  }

  @Test
  void short_work_that_watches_its_lock_finishes_while_its_node_closes() {
    CompletableFuture<Integer> left =
        lock("a")
            .withLock(
                HOUR,
                held -> {
                  held.lost();
                  return bill(40, held::isHeld);
                });
    nodes.pass(1);

    nodes.on("a").shutdown();
    nodes.pass(4);

    assertThat(left).isCompletedWithValue(0);
    assertThat(nodes.node("a").isRunning()).isFalse();
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void a_loop_that_closing_has_stopped_is_not_reported_as_done(boolean permits) {
    CompletableFuture<Integer> left =
        permits
            ? gpus("a").withPermits(1, HOUR, kept -> bill(600, kept::isKept))
            : lock("a").withLock(HOUR, held -> bill(600, held::isHeld));
    nodes.pass(1);

    nodes.on("a").shutdown();
    nodes.pass(6);

    assertAskedToStop(left);
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void a_closing_client_lets_short_work_succeed_and_stops_a_worker(boolean onlyTheStore) {
    SimNode<Coordination> client =
        nodes.simulation.node(
            NodeId.of("client"),
            environment -> Coordination.remote(environment, List.of(NodeId.of("a"))));
    client.closeGradually();
    nodes.pass(1);
    Coordination shared = client.service();
    CompletableFuture<Void> last = new CompletableFuture<>();
    CompletableFuture<?> brief =
        shared.lock("report").withLock(HOUR, held -> CompletableFuture.anyOf(last, held.lost()));
    CompletableFuture<Void> worker =
        shared.lock("index").withLock(HOUR, DistributedLock.Held::lost);
    nodes.pass(2);
    nodes.simulation.at(Duration.ofMillis(100), () -> last.complete(null));

    if (onlyTheStore) {
      shared.close();
    } else {
      client.stop();
    }
    nodes.pass(6);

    assertThat(brief).isCompleted();
    assertAskedToStop(worker);
  }

  @Test
  void work_that_last_checked_its_lock_before_the_request_to_stop_succeeds() {
    CompletableFuture<Boolean> work =
        lock("a")
            .withLock(
                HOUR,
                held -> {
                  boolean wasHeld = held.isHeld();
                  return after(Duration.ofSeconds(10)).thenApply(done -> wasHeld);
                });
    nodes.pass(1);

    nodes.on("a").shutdown();
    nodes.pass(10);

    assertThat(work).isCompletedWithValue(true);
  }

  @Test
  void new_work_of_a_closing_node_has_its_lock_or_fails() {
    run("a", true, new CompletableFuture<>());
    nodes.pass(1);
    nodes.on("a").shutdown();
    nodes.pass(1);
    Function<DistributedLock.Held, CompletableFuture<Boolean>> check =
        held -> CompletableFuture.completedFuture(held.isHeld());

    CompletableFuture<Boolean> early = lock("a").withLock(HOUR, check);
    nodes.pass(5);
    CompletableFuture<Boolean> late = lock("a").withLock(HOUR, check);
    nodes.pass(1);

    assertThat(early).isCompletedWithValue(true);
    assertAskedToStop(late);
  }

  @Test
  void short_work_may_take_one_permit_repeatedly_while_its_node_closes() {
    CompletableFuture<Void> work =
        lock("a")
            .withLock(
                HOUR,
                held -> {
                  CompletableFuture<Void> files = CompletableFuture.completedFuture(null);
                  for (int file = 0; file < 10; file++) {
                    files =
                        files.thenCompose(before ->
                            gpus("a").withPermits(1, HOUR, gpu -> after(Duration.ofMillis(300))));
                  }
                  return files;
                });
    nodes.pass(1);

    nodes.on("a").shutdown();
    nodes.pass(4);

    assertThat(work).isCompleted();
  }

  @Test
  void a_closing_node_gives_the_permit_of_a_long_job_to_no_further_job() {
    lock("a").withLock(HOUR, DistributedLock.Held::lost);
    SharedSemaphore gpus = gpus("a");
    CompletableFuture<Void> second =
        gpus.withPermits(1, HOUR, gpu -> after(Duration.ofSeconds(40)))
            .thenCompose(done -> gpus.withPermits(1, HOUR, gpu -> after(Duration.ofSeconds(40))));
    nodes.pass(38);

    nodes.on("a").shutdown();
    nodes.pass(4);

    assertThatThrownBy(() -> second.getNow(null)).hasMessageContaining("the store is closing");
  }

  @Test
  void work_of_a_closing_node_takes_an_inner_lock_again_after_a_long_use() {
    DistributedLock ledger = nodes.on("a").coordination().lock("ledger");
    CompletableFuture<Void> settlement =
        lock("a")
            .withLock(
                HOUR,
                outer ->
                    after(Duration.ofMillis(2_000))
                        .thenCompose(
                            read -> ledger.withLock(HOUR, held -> after(Duration.ofMillis(2_800))))
                        .thenCompose(
                            booked -> ledger.withLock(HOUR, held -> after(Duration.ofMillis(50)))));
    nodes.pass(1);

    nodes.on("a").shutdown();
    nodes.pass(6);

    assertThat(settlement).isCompleted();
  }

  @Test
  void a_loop_begins_no_work_that_its_closing_node_would_ask_to_stop() {
    lock("a").withLock(HOUR, DistributedLock.Held::lost);
    DistributedLock payouts = nodes.on("a").coordination().lock("payouts");
    CompletableFuture<Void> loop = CompletableFuture.completedFuture(null);
    for (int payment = 0; payment < 10; payment++) {
      loop =
          loop.thenCompose(before ->
              payouts.withLock(
                  HOUR,
                  held -> held.lost().acceptEither(after(Duration.ofMillis(2_500)), either -> {})));
    }
    nodes.pass(1);

    nodes.on("a").shutdown();
    nodes.pass(6);

    assertThat(loop).isDone();
    assertThatThrownBy(loop::join).hasMessageContaining("the store is closing");
  }

  @ParameterizedTest
  @ValueSource(strings = {"a", "b", "c"})
  void the_last_acknowledgements_of_a_closing_node_succeed(String node) {
    MessageBus bus = nodes.on(node).topics();
    List.of("a", "b", "c").forEach(name -> nodes.on(name).topics());
    nodes.await(bus.create("orders", TopicOptions.of(TopicKind.DURABLE)));
    List<Delivery> batch = new ArrayList<>();
    nodes.await(
        bus.subscribe("orders", SubscribeOptions.group("g").acknowledgedByHand(), batch::add));
    nodes.await(bus.publish("orders", Message.of("one")));
    nodes.await(bus.publish("orders", Message.of("two")));
    nodes.pass(1);
    nodes.on(node).shutdown();
    nodes.pass(1);

    List<CompletableFuture<Void>> acknowledged = batch.stream().map(Delivery::ack).toList();
    nodes.pass(2);

    assertThat(acknowledged).hasSize(2).allSatisfy(ack -> assertThat(ack).isCompleted());
    assertThat(nodes.node(node).isRunning()).isFalse();
  }

  @Test
  void work_that_a_hook_awaits_is_not_asked_to_stop() {
    CompletableFuture<Void> request = new CompletableFuture<>();
    CompletableFuture<Boolean> work =
        lock("a").withLock(HOUR, held -> request.thenApply(done -> held.isHeld()));
    nodes.on("a").environment().onClose(() -> work);
    nodes.pass(1);

    nodes.on("a").shutdown();
    nodes.pass(2);
    request.complete(null);

    assertThat(nodes.await(work)).isTrue();
  }

  @Test
  void work_may_take_permits_and_use_topics_while_its_node_closes() {
    MessageBus bus = nodes.on("a").topics();
    nodes.await(bus.create("taxes", TopicOptions.of(TopicKind.MEMORY)));
    nodes.await(bus.create("bills", TopicOptions.of(TopicKind.DURABLE)));
    nodes.await(
        nodes
            .on("b")
            .topics()
            .subscribe(
                "taxes", SubscribeOptions.defaults(), asked -> asked.reply(Message.of("19"))));
    CompletableFuture<Void> computed = new CompletableFuture<>();
    CompletableFuture<?> work =
        lock("a")
            .withLock(
                HOUR,
                held ->
                    computed
                        .thenCompose(
                            done -> run("a", true, CompletableFuture.completedFuture("net")))
                        .thenCompose(net -> bus.request("taxes", Message.of(net), HOUR))
                        .thenCompose(tax -> bus.publish("bills", Message.of(tax.text()))));
    nodes.pass(1);

    nodes.on("a").shutdown();
    nodes.pass(2);
    computed.complete(null);
    nodes.pass(2);

    assertThat(work).isCompleted();
    assertThat(nodes.node("a").isRunning()).isFalse();
  }

  @Test
  void loops_that_take_their_locks_again_and_again_end() {
    repeat(lock("a"), Duration.ofMillis(1_300));
    repeat(nodes.on("a").coordination().lock("reports"), Duration.ofMillis(700));
    nodes.pass(1);

    nodes.on("a").shutdown();
    nodes.pass(4);

    assertThat(nodes.node("a").isRunning()).isFalse();
  }

  private void repeat(DistributedLock lock, Duration each) {
    lock.withLock(
            HOUR,
            held -> {
              CompletableFuture<Void> work = new CompletableFuture<>();
              nodes.simulation.at(each, () -> work.complete(null));
              return work;
            })
        .thenRun(() -> repeat(lock, each));
  }

  @Test
  void a_closing_node_refuses_waiting_requests_and_loops_while_other_work_runs() {
    run("a", true, new CompletableFuture<>());
    DistributedLock.Held busy = take("b");
    CompletableFuture<String> queued = run("a", false, CompletableFuture.completedFuture("began"));
    Coordination shared = nodes.on("a").coordination();
    CompletableFuture<Void> loop =
        shared
            .lock("index")
            .withLock(HOUR, DistributedLock.Held::lost)
            .exceptionallyCompose(
                stopped -> shared.lock("index").withLock(HOUR, DistributedLock.Held::lost));
    nodes.pass(1);

    nodes.on("a").shutdown();
    nodes.pass(1);
    busy.close();
    nodes.pass(5);

    for (CompletableFuture<?> refused : List.of(queued, loop)) {
      assertThatThrownBy(() -> refused.getNow(null)).hasMessageContaining("the store is closing");
    }
  }

  @Test
  void nested_work_that_begins_while_closing_is_asked_to_stop() {
    DistributedLock inner = nodes.on("a").coordination().lock("index");
    CompletableFuture<Void> work =
        lock("a")
            .withLock(
                HOUR,
                held ->
                    held.lost()
                        .thenCompose(asked -> inner.withLock(HOUR, DistributedLock.Held::lost)));
    nodes.pass(1);

    nodes.on("a").shutdown();
    nodes.pass(6);

    assertAskedToStop(work);
    assertThat(nodes.node("a").isRunning()).isFalse();
  }
}
