package io.quorate.core.transport.tcp;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.netty.channel.SingleThreadEventLoop;
import io.netty.util.Version;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class NettyLoopTest {
  private static final long TIMEOUT_SECONDS = 30;

  /** Advances only when a test changes it. */
  private final AtomicLong nanos = new AtomicLong();

  private final NettyLoops loops = new NettyLoops("test-", 1, nanos::get);
  private final NettyLoop loop = loops.next();

  @AfterEach
  void close() {
    loops.close();
  }

  /** Runs three tasks of {@code taskNanos} each; returns the order of tasks and network events. */
  private List<String> threeTasks(long taskNanos) throws Exception {
    List<String> events = new ArrayList<>();
    CompletableFuture<List<String>> done = new CompletableFuture<>();
    SingleThreadEventLoop netty = (SingleThreadEventLoop) loop.netty();
    Runnable slice =
        new Runnable() {
          private int left = 3;

          @Override
          public void run() {
            nanos.addAndGet(taskNanos);
            events.add("slice");
            // Netty polls its channels at the end of an iteration.
            netty.executeAfterEventLoopIteration(() -> events.add("network"));
            if (--left > 0) {
              loop.execute(this);
            } else {
              netty.executeAfterEventLoopIteration(() -> done.complete(List.copyOf(events)));
            }
          }
        };
    loop.execute(slice);
    return done.get(TIMEOUT_SECONDS, TimeUnit.SECONDS);
  }

  @Test
  void between_long_slices_of_work_the_network_has_its_turn() throws Exception {
    assertThat(threeTasks(NettyLoop.TURN_NANOS))
        .containsExactly("slice", "network", "slice", "network", "slice", "network");
  }

  @Test
  void short_tasks_share_one_turn() throws Exception {
    assertThat(threeTasks(NettyLoop.TURN_NANOS / 4))
        .containsExactly("slice", "slice", "slice", "network", "network", "network");
  }

  @Test
  void tasks_of_several_threads_all_run_and_each_thread_keeps_its_order() throws Exception {
    int threads = 4;
    int each = 2_000;
    List<List<Integer>> seen =
        IntStream.range(0, threads).<List<Integer>>mapToObj(t -> new ArrayList<>()).toList();
    CountDownLatch left = new CountDownLatch(threads * each);
    for (List<Integer> mine : seen) {
      new Thread(() ->
          IntStream.range(0, each)
              .forEach(i ->
                  loop.execute(() -> {
                    nanos.addAndGet(NettyLoop.TURN_NANOS / 3);
                    mine.add(i);
                    left.countDown();
                  })))
          .start();
    }

    assertThat(left.await(TIMEOUT_SECONDS, TimeUnit.SECONDS)).isTrue();
    List<Integer> inOrder = IntStream.range(0, each).boxed().toList();
    assertThat(seen).allSatisfy(mine -> assertThat(mine).isEqualTo(inOrder));
  }

  @Test
  void a_task_that_throws_an_error_does_not_stop_those_behind_it() throws Exception {
    CompletableFuture<String> next = new CompletableFuture<>();

    loop.execute(() -> {
      throw new AssertionError("expected");
    });
    loop.execute(() -> next.complete("ran"));

    assertThat(next.get(TIMEOUT_SECONDS, TimeUnit.SECONDS)).isEqualTo("ran");
  }

  @Test
  void work_that_never_ends_does_not_keep_a_closed_loop_alive() {
    Runnable endless =
        new Runnable() {
          @Override
          public void run() {
            nanos.addAndGet(NettyLoop.TURN_NANOS);
            loop.execute(this);
          }
        };
    loop.execute(endless);

    loops.close();

    assertThat(loop.netty().terminationFuture().awaitUninterruptibly(TIMEOUT_SECONDS * 1_000))
        .isTrue();
    assertThatThrownBy(() -> loop.execute(() -> {})).isInstanceOf(RejectedExecutionException.class);
  }

  @Test
  void these_tests_run_on_the_netty_that_the_build_names() {
    assertThat(Version.identify().get("netty-transport").artifactVersion())
        .isEqualTo(System.getProperty("netty.expected"));
  }

  @Test
  void a_native_library_of_another_version_than_its_classes_is_noticed() {
    String library = "netty-transport-native-epoll";
    String classes = "netty-transport-classes-epoll";

    assertThat(NettyChannelKind.isMixed(Map.of(library, "4.2.13.Final", classes, "4.2.20.Final")))
        .isTrue();
    assertThat(NettyChannelKind.isMixed(Map.of(library, "4.2.20.Final", classes, "4.2.20.Final")))
        .isFalse();
    assertThat(NettyChannelKind.isMixed(Map.of(classes, "4.2.20.Final"))).isFalse();
  }
}
