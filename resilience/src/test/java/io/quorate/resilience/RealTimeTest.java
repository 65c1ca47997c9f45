package io.quorate.resilience;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.InputStream;
import java.lang.ref.WeakReference;
import java.net.URL;
import java.net.URLClassLoader;
import java.security.ProtectionDomain;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.slf4j.Logger;

/** The real clock and timer, and what it takes to protect a call with the defaults. */
class RealTimeTest {
  @Test
  void three_lines_protect_a_synchronous_and_an_asynchronous_call() {
    Guard guard =
        Guard.named("r").deadline(Duration.ofDays(1)).retry(Retry.idempotent(3)).breaker().build();
    int p = guard.call(() -> 40 + 2);
    CompletableFuture<Integer> f = guard.callAsync(a -> CompletableFuture.completedFuture(42));

    assertThat(p).isEqualTo(f.join());
  }

  private static Thread threadOf(Timer timer) {
    CompletableFuture<Thread> ran = new CompletableFuture<>();
    timer.schedule(0, () -> ran.complete(Thread.currentThread()));
    return ran.join();
  }

  private static Stream<Thread> threads(String name) {
    return Thread.getAllStackTraces().keySet().stream()
        .filter(thread -> thread.getName().equals("quorate-resilience-" + name));
  }

  @Test
  void the_process_has_one_timer_thread_whoever_uses_it() {
    for (int i = 0; i < 10; i++) {
      RealTime.timer().schedule(0, RealTimeTest::fail);
      Guard.named("g" + i).timeout(Duration.ofHours(1)).build().call(() -> 1);
      assertThat(threadOf(RealTime.timer()).isDaemon()).isTrue();
    }

    assertThat(threads("timer")).hasSizeLessThanOrEqualTo(1);
  }

  @Test
  void the_timer_starts_again_after_its_thread_has_ended() {
    RealTime.timer().schedule(Long.MAX_VALUE, RealTimeTest::fail).run();
    endIdleThreads();

    assertThat(threadOf(RealTime.timer()).isDaemon()).isTrue();
  }

  private static void fail() {
    throw new IllegalStateException("contained");
  }

  @Test
  void tasks_that_block_delay_no_other_however_many_they_are() {
    CountDownLatch never = new CountDownLatch(1);
    int blocked = 50;
    CountDownLatch begun = new CountDownLatch(blocked);
    for (int i = 0; i < blocked; i++) {
      Executor executor =
          i % 2 == 0
              ? RealTime.timer().executor()
              : task -> RealTime.timer().schedule(0, task);
      executor.execute(
          () -> {
            begun.countDown();
            awaitQuietly(never);
          });
    }
    try {
      awaitQuietly(begun);
      assertThat(threadOf(RealTime.timer())).isNotNull();
    } finally {
      never.countDown();
    }
  }

  private static void awaitQuietly(CountDownLatch latch) {
    try {
      latch.await();
    } catch (InterruptedException e) {
      throw new IllegalStateException(e);
    }
  }

  @Test
  void its_threads_inherit_nothing_from_the_one_that_needed_them() throws Exception {
    InheritableThreadLocal<String> user = new InheritableThreadLocal<>();
    List<Object> seen = new CopyOnWriteArrayList<>();
    ClassLoader loader = new ClassLoader(getClass().getClassLoader()) {};
    Thread alice =
        new Thread(
            new ThreadGroup("alice"),
            () -> {
              user.set("alice");
              endIdleThreads();
              CompletableFuture<Void> ran = new CompletableFuture<>();
              RealTime.timer()
                  .schedule(
                      0,
                      () -> {
                        seen.add(String.valueOf(user.get()));
                        seen.add(Thread.currentThread().getContextClassLoader());
                        seen.add(Thread.currentThread().getThreadGroup().getName());
                        seen.add(Thread.currentThread().getPriority());
                        ran.complete(null);
                      });
              ran.join();
            });
    alice.setContextClassLoader(loader);
    alice.setPriority(Thread.MIN_PRIORITY);
    alice.start();
    alice.join();

    assertThat(seen)
        .containsExactly(
            "null", RealTime.class.getClassLoader(), "system", Thread.NORM_PRIORITY);
  }

  @Test
  void its_threads_see_the_classes_of_an_application_that_brings_the_library_along()
      throws Exception {
    URL classes = RealTime.class.getProtectionDomain().getCodeSource().getLocation();
    URL slf4j = Logger.class.getProtectionDomain().getCodeSource().getLocation();
    ClassLoader jar =
        new URLClassLoader(new URL[] {classes, slf4j}, ClassLoader.getPlatformClassLoader());
    Object timer = jar.loadClass(RealTime.class.getName()).getMethod("timer").invoke(null);
    CompletableFuture<ClassLoader> seen = new CompletableFuture<>();
    Runnable task = () -> seen.complete(Thread.currentThread().getContextClassLoader());

    jar.loadClass(Timer.class.getName())
        .getMethod("schedule", long.class, Runnable.class)
        .invoke(timer, 0L, task);

    assertThat(seen.join()).isSameAs(jar);
    endIdleThreads();
  }

  /** Idle threads end by themselves: waits for those there are. */
  private static void endIdleThreads() {
    Stream.concat(threads("worker"), threads("timer"))
        .forEach(
            thread -> {
              try {
                thread.join();
              } catch (InterruptedException e) {
                throw new IllegalStateException(e);
              }
            });
  }

  @Test
  void an_application_that_shares_the_library_can_be_unloaded_while_others_use_the_timer()
      throws Exception {
    endIdleThreads();
    WeakReference<ClassLoader> application = deployAndUndeploy();

    for (int i = 0; i < 200 && application.get() != null; i++) {
      System.gc();
      threadOf(RealTime.timer());
    }

    assertThat(application.get()).as("the loader of its classes").isNull();
  }

  private static WeakReference<ClassLoader> deployAndUndeploy() throws Exception {
    Application loader = new Application();
    ((Runnable) loader.loadClass(Tenant.class.getName()).getConstructor().newInstance()).run();
    return new WeakReference<>(loader);
  }

  /** The class that {@link #deployAndUndeploy} loads a second time. */
  public static final class Tenant implements Runnable {
    @Override
    public void run() {
      Guard guard = Guard.named("tenant").timeout(Duration.ofNanos(1)).build();
      guard.callAsync(attempt -> new CompletableFuture<>()).handle((r, e) -> e).join();
    }
  }

  /** Defines {@link Tenant} itself, with a protection domain of its own. */
  private static final class Application extends ClassLoader {
    Application() {
      super(RealTimeTest.class.getClassLoader());
    }

    @Override
    protected Class<?> loadClass(String name, boolean resolve) throws ClassNotFoundException {
      if (!name.startsWith(Tenant.class.getName())) {
        return super.loadClass(name, resolve);
      }
      Class<?> loaded = findLoadedClass(name);
      if (loaded != null) {
        return loaded;
      }
      try (InputStream in = getResourceAsStream(name.replace('.', '/') + ".class")) {
        byte[] bytes = in.readAllBytes();
        ProtectionDomain domain = new ProtectionDomain(null, null, this, null);
        return defineClass(name, bytes, 0, bytes.length, domain);
      } catch (IOException e) {
        throw new ClassNotFoundException(name, e);
      }
    }
  }

  @Test
  void a_cancelled_task_does_not_run() {
    boolean[] ran = new boolean[1];
    Runnable cancel = RealTime.timer().schedule(Duration.ofHours(1).toNanos(), () -> ran[0] = true);

    cancel.run();
    threadOf(RealTime.timer());

    assertThat(ran[0]).isFalse();
  }

  @Test
  void the_sleep_of_a_plain_timer_ends_when_its_task_runs() throws Exception {
    Timer plain = RealTime.timer()::schedule;
    long from = RealTime.clock().getAsLong();

    plain.sleep(2_000_000);

    assertThat(RealTime.clock().getAsLong() - from).isGreaterThanOrEqualTo(2_000_000);
  }

  @Test
  void a_synchronous_call_that_blocks_is_interrupted_by_the_timer_thread() {
    Guard guard = Guard.named("g").timeout(Duration.ofMillis(5)).build();
    CountDownLatch never = new CountDownLatch(1);

    org.assertj.core.api.Assertions.assertThatThrownBy(
            () ->
                guard.call(
                    () -> {
                      never.await();
                      return 1;
                    }))
        .isInstanceOf(TimedOutException.class);
    assertThat(Thread.interrupted()).isFalse();
  }

  @Test
  void seeds_differ() {
    Set<Long> seeds = new HashSet<>();
    for (int i = 0; i < 1000; i++) {
      seeds.add(RealTime.seed());
    }
    assertThat(seeds).hasSize(1000);
  }
}
