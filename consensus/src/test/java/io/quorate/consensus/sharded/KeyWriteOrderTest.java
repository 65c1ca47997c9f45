package io.quorate.consensus.sharded;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.store.Transaction.Outcome;
import io.quorate.consensus.store.access.CallingThread;
import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.lifecycle.Scope;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.Function;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The order of writes on real threads, where callers and event loops meet. */
@Timeout(value = 120, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class KeyWriteOrderTest {
  private static final Duration LIMIT = Duration.ofMinutes(1);
  private static final Outcome HELD = new Outcome(true, 1);

  private final ExecutorService caller = Executors.newSingleThreadExecutor();
  private final ExecutorService others = Executors.newCachedThreadPool();
  private Environment environment;
  private KeyWriteOrder order;

  @BeforeEach
  void open(@TempDir Path directory) {
    environment =
        Environment.real(
            EnvironmentOptions.of(NodeId.of("a"), "test").withDataDirectory(directory));
    Scope scope = new Scope(environment.eventLoop("test"), environment.clock(), "test");
    order = new KeyWriteOrder(scope, LIMIT.toNanos());
  }

  @AfterEach
  void close() {
    caller.close();
    others.close();
    environment.close();
  }

  @Test
  void a_busy_key_delays_no_write_of_another_key() throws Exception {
    CompletableFuture<Outcome> firstResult = new CompletableFuture<>();
    caller
        .submit(() ->
            order.run(CallingThread.current(), key(1), KeyExpectation.ANYTHING, sent(firstResult)))
        .get();
    CompletableFuture<Void> sending = new CompletableFuture<>();
    CompletableFuture<Outcome> release = new CompletableFuture<>();
    caller.execute(() ->
        write(
            1,
            KeyExpectation.ANYTHING,
            () -> {
              sending.complete(null);
              return CompletableFuture.completedFuture(release.join());
            }));
    try {
      sending.join();
      Thread ending = Thread.ofPlatform().start(() -> firstResult.complete(HELD));
      while (ending.isAlive() && ending.getState() != Thread.State.BLOCKED) {
        Thread.yield();
      }

      assertThat(others.submit(() -> write(2, KeyExpectation.ANYTHING, this::answerSoon).join()))
          .succeedsWithin(LIMIT);
    } finally {
      release.complete(HELD);
    }
  }

  @Test
  void a_condition_delays_other_writes_even_while_earlier_writes_end_on_other_threads() {
    ConcurrentLinkedQueue<Integer> events = new ConcurrentLinkedQueue<>();
    List<Integer> expected = new ArrayList<>();
    for (int number = 0; number < 6_000; number += 2) {
      int start = number;
      CompletableFuture<Outcome> conditional =
          write(
              1,
              number % 4 == 0 ? KeyExpectation.PRESENT : KeyExpectation.ABSENT,
              () -> {
                events.add(start);
                return answerSoon().whenComplete((outcome, failure) -> events.add(start + 1));
              });
      expected.addAll(List.of(start, start + 1));
      // The line empties again and again, often just as the next write arrives.
      while (number % 6 == 0 && events.size() < expected.size() && !conditional.isDone()) {
        Thread.yield();
      }
    }

    assertThat(write(1, KeyExpectation.ANYTHING, this::answerSoon)).succeedsWithin(LIMIT);
    assertThat(List.copyOf(events)).isEqualTo(expected);
  }

  @Test
  void a_key_can_be_written_again_after_its_array_was_reused() {
    byte[] reused = key(1);
    CompletableFuture<Outcome> firstResult = new CompletableFuture<>();
    CompletableFuture<Outcome> first =
        order.run(CallingThread.current(), reused, KeyExpectation.ANYTHING, sent(firstResult));
    reused[0] = 2;
    firstResult.complete(HELD);
    reused[0] = 1;

    assertThat(first).isCompleted();
    assertThat(write(1, KeyExpectation.ANYTHING, this::answerSoon)).succeedsWithin(LIMIT);
  }

  @Test
  void an_error_in_an_attempt_fails_only_its_own_write() {
    Supplier<CompletableFuture<Outcome>> broken =
        () -> {
          throw new StackOverflowError();
        };

    assertThat(write(1, KeyExpectation.PRESENT, broken)).isCompletedExceptionally();
    assertThat(write(1, KeyExpectation.ANYTHING, this::answerSoon)).succeedsWithin(LIMIT);
  }

  private CompletableFuture<Outcome> write(
      int key, KeyExpectation expected, Supplier<CompletableFuture<Outcome>> commit) {
    return order.run(CallingThread.current(), key(key), expected, sender -> sender.send(commit));
  }

  /** Sends one attempt that succeeds at once, and ends the write with {@code result}. */
  private static Function<ShardAccess.AttemptSender, CompletableFuture<Outcome>> sent(
      CompletableFuture<Outcome> result) {
    return sender ->
        sender.send(() -> CompletableFuture.completedFuture(HELD)).thenCompose(held -> result);
  }

  private CompletableFuture<Outcome> answerSoon() {
    return CompletableFuture.supplyAsync(() -> HELD, others);
  }

  private static byte[] key(int number) {
    return new byte[] {(byte) number};
  }
}
