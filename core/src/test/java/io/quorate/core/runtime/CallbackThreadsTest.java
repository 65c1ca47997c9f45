package io.quorate.core.runtime;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.EventLoop;
import io.quorate.core.Metrics;
import io.quorate.core.NodeId;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class CallbackThreadsTest {
  private static final ThreadLocal<String> USER = new InheritableThreadLocal<>();

  private final Environment environment =
      Environment.real(EnvironmentOptions.of(NodeId.of("a"), "callbacks"));
  private final Executor executor = environment.callbackExecutor();

  @AfterEach
  void close() {
    environment.close();
  }

  @Test
  void tasks_that_do_not_block_run_one_after_the_other_in_the_order_given() {
    CallbackThreads callbacks =
        new CallbackThreads("callback-", List.of(new NoChecks()), Metrics.NONE);
    // Written by one task after another, without any lock.
    List<Integer> order = new ArrayList<>();
    CompletableFuture<List<Integer>> last = new CompletableFuture<>();

    for (int i = 0; i < 20_000; i++) {
      int number = i;
      callbacks.execute(() -> order.add(number));
    }
    callbacks.execute(() -> last.complete(order));

    assertThat(last.join()).isEqualTo(IntStream.range(0, 20_000).boxed().toList());
    callbacks.close();
  }

  @Test
  void callbacks_of_a_loop_share_one_wake_up_and_run_at_close_if_the_loop_has_dropped_it() {
    List<Runnable> dropped = new ArrayList<>();
    EventLoop ending =
        new NoChecks() {
          @Override
          public void execute(Runnable task) {
            dropped.add(task);
          }

          @Override
          public boolean inLoop() {
            return true;
          }
        };
    CallbackThreads callbacks = new CallbackThreads("callback-", List.of(ending), Metrics.NONE);
    CompletableFuture<String> last = new CompletableFuture<>();

    callbacks.execute(() -> {});
    callbacks.execute(() -> last.complete("ran"));

    assertThat(dropped).hasSize(1);
    assertThat(last).isNotDone();
    callbacks.close();
    assertThat(last.join()).isEqualTo("ran");
  }

  /**
   * Never runs the checks for blocked tasks: they would overtake a thread that a busy machine
   * suspends.
   */
  private static class NoChecks implements EventLoop {
    @Override
    public void execute(Runnable task) {
      throw new AssertionError("not used by callbacks");
    }

    @Override
    public Timer schedule(long delayNanos, Runnable task) {
      return () -> {};
    }

    @Override
    public boolean inLoop() {
      return false;
    }
  }

  @Test
  void a_task_that_never_ends_holds_up_nobody() {
    CountDownLatch never = new CountDownLatch(1);
    for (int i = 0; i < 20; i++) {
      executor.execute(() -> await(never));
    }
    CompletableFuture<String> behind = new CompletableFuture<>();

    executor.execute(() -> behind.complete("ran"));

    assertThat(behind.join()).isEqualTo("ran");
    never.countDown();
  }

  @Test
  void hundreds_of_callbacks_that_block_hold_up_nobody() {
    CountDownLatch never = new CountDownLatch(1);
    for (int i = 0; i < 400; i++) {
      executor.execute(() -> await(never));
    }
    CompletableFuture<String> behind = new CompletableFuture<>();

    executor.execute(() -> behind.complete("ran"));

    assertThat(behind.join()).isEqualTo("ran");
    never.countDown();
  }

  @Test
  void callbacks_overflow_to_virtual_threads_only_while_all_platform_threads_block() {
    CountDownLatch release = new CountDownLatch(1);
    CountDownLatch blocked = new CountDownLatch(20_000);
    List<Thread> threads = Collections.synchronizedList(new ArrayList<>());
    for (int i = 0; i < 20_000; i++) {
      executor.execute(() -> {
        threads.add(Thread.currentThread());
        blocked.countDown();
        await(release);
      });
    }
    await(blocked);

    assertThat(threads.stream().filter(thread -> !thread.isVirtual()).count())
        .isEqualTo(CallbackThreads.PLATFORM_THREADS);
    assertThat(nextThread(executor).isVirtual()).isTrue();
    assertThat(nextThread(environment.urgentCallbackExecutor()).isVirtual()).isFalse();
    assertThat(nextThread(environment.blockingExecutor("files")).isVirtual()).isFalse();
    release.countDown();
    while (threads.stream().anyMatch(CallbackThreadsTest::isBusy)) {
      Thread.yield();
    }
    assertThat(nextThread(executor).isVirtual()).isFalse();
  }

  /** An idle platform thread waits with a timeout, and an idle virtual thread has ended. */
  private static boolean isBusy(Thread thread) {
    return thread.isAlive() && thread.getState() != Thread.State.TIMED_WAITING;
  }

  private static Thread nextThread(Executor executor) {
    return CompletableFuture.supplyAsync(Thread::currentThread, executor).join();
  }

  @Test
  void urgent_callbacks_do_not_wait_for_ordinary_ones() {
    CountDownLatch never = new CountDownLatch(1);
    for (int i = 0; i < CallbackThreads.PLATFORM_THREADS + 10; i++) {
      executor.execute(() -> await(never));
    }
    CompletableFuture<String> urgent = new CompletableFuture<>();

    environment.urgentCallbackExecutor().execute(() -> urgent.complete("ran"));

    assertThat(urgent.join()).isEqualTo("ran");
    never.countDown();
  }

  @Test
  void an_interrupt_concerns_only_the_task_that_it_was_meant_for() {
    List<Executor> all =
        List.of(
            executor,
            environment.urgentCallbackExecutor(),
            environment.blockingExecutor("files"),
            environment.eventLoop("loop"));
    for (Executor each : all) {
      CompletableFuture<Boolean> next = new CompletableFuture<>();

      each.execute(() -> {
        each.execute(() -> next.complete(Thread.currentThread().isInterrupted()));
        Thread.currentThread().interrupt();
      });

      assertThat(next.join()).isFalse();
    }
  }

  @Test
  void a_task_may_wait_for_the_one_behind_it() {
    CompletableFuture<String> outer = new CompletableFuture<>();

    executor.execute(() -> {
      CompletableFuture<String> inner = new CompletableFuture<>();
      executor.execute(() -> inner.complete("value"));
      outer.complete(inner.join());
    });

    assertThat(outer.join()).isEqualTo("value");
  }

  @Test
  void an_error_costs_nothing_but_its_task() {
    CompletableFuture<String> behind = new CompletableFuture<>();

    executor.execute(() -> {
      throw new StackOverflowError("planted");
    });
    executor.execute(() -> behind.complete("ran"));

    assertThat(behind.join()).isEqualTo("ran");
  }

  @Test
  void threads_inherit_no_thread_locals() {
    USER.set("alice");
    CompletableFuture<String> user = new CompletableFuture<>();
    try {
      executor.execute(() -> user.complete(USER.get()));

      assertThat(user.join()).isNull();
    } finally {
      USER.remove();
    }
  }

  @Test
  void all_threads_have_the_class_loader_of_the_application() {
    ClassLoader before = Thread.currentThread().getContextClassLoader();
    ClassLoader application = new ClassLoader(before) {};
    Thread.currentThread().setContextClassLoader(application);
    try (Environment env = Environment.real(EnvironmentOptions.of(NodeId.of("b"), "callbacks"))) {
      Thread.currentThread().setContextClassLoader(before);

      assertThat(loadersOf(env)).containsOnly(application);
    } finally {
      Thread.currentThread().setContextClassLoader(before);
    }
  }

  @Test
  void a_context_class_loader_without_the_library_is_not_the_application_s() {
    ClassLoader before = Thread.currentThread().getContextClassLoader();
    Thread.currentThread().setContextClassLoader(ClassLoader.getPlatformClassLoader());
    try (Environment env = Environment.real(EnvironmentOptions.of(NodeId.of("b"), "callbacks"))) {
      assertThat(loadersOf(env)).containsOnly(Environment.class.getClassLoader());
    } finally {
      Thread.currentThread().setContextClassLoader(before);
    }
  }

  private static List<ClassLoader> loadersOf(Environment environment) {
    return Stream.of(
            environment.callbackExecutor(),
            environment.urgentCallbackExecutor(),
            environment.blockingExecutor("files"),
            environment.eventLoop("loop"))
        .map(each -> {
          CompletableFuture<ClassLoader> loader = new CompletableFuture<>();
          each.execute(() -> loader.complete(Thread.currentThread().getContextClassLoader()));
          return loader.join();
        })
        .toList();
  }

  @Test
  void what_comes_after_the_end_still_runs() {
    environment.close();
    CompletableFuture<String> late = new CompletableFuture<>();

    executor.execute(() -> late.complete("ran"));

    assertThat(late.join()).isEqualTo("ran");
  }

  @Test
  void a_task_may_close_the_environment() {
    CompletableFuture<String> closed = new CompletableFuture<>();

    executor.execute(() -> {
      environment.close();
      closed.complete("closed");
    });

    assertThat(closed.join()).isEqualTo("closed");
  }

  @Test
  void closing_interrupts_a_task_that_never_ends() {
    CompletableFuture<String> ended = new CompletableFuture<>();
    CountDownLatch begun = new CountDownLatch(1);
    executor.execute(() -> {
      begun.countDown();
      try {
        new CountDownLatch(1).await();
      } catch (InterruptedException e) {
        ended.complete("interrupted");
      }
    });
    await(begun);

    environment.close();

    assertThat(ended.join()).isEqualTo("interrupted");
  }

  private static void await(CountDownLatch latch) {
    try {
      latch.await();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
