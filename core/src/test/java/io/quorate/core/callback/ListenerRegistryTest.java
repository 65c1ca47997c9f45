package io.quorate.core.callback;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.Registration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class ListenerRegistryTest {
  private final Environment environment =
      Environment.real(EnvironmentOptions.of(NodeId.of("a"), "listeners"));

  @AfterEach
  void close() {
    environment.close();
  }

  @Test
  void each_listener_hears_the_present_state_first_and_each_change_once() throws Exception {
    ListenerRegistry<Integer> listeners = ListenerRegistry.ofState(environment, "test");
    BlockingQueue<Integer> early = new LinkedBlockingQueue<>();
    BlockingQueue<Integer> late = new LinkedBlockingQueue<>();

    listeners.add(early::add, 0);
    listeners.tell(1);
    listeners.add(late::add, 1);
    listeners.tell(2);

    assertThat(List.of(early.take(), early.take(), early.take())).containsExactly(0, 1, 2);
    assertThat(List.of(late.take(), late.take())).containsExactly(1, 2);
  }

  @Test
  void listeners_to_an_urgent_state_do_not_wait_for_ordinary_callbacks() throws Exception {
    ListenerRegistry<Integer> listeners = ListenerRegistry.ofUrgentState(environment, "test");
    BlockingQueue<String> threads = new LinkedBlockingQueue<>();

    listeners.add(state -> threads.add(Thread.currentThread().getName()), 0);

    assertThat(threads.take()).contains("urgent");
  }

  @Test
  void one_that_throws_or_never_returns_costs_the_others_nothing() throws Exception {
    ListenerRegistry<Integer> listeners = ListenerRegistry.ofState(environment, "test");
    CountDownLatch never = new CountDownLatch(1);
    BlockingQueue<Integer> heard = new LinkedBlockingQueue<>();
    BlockingQueue<Integer> heardByThrowing = new LinkedBlockingQueue<>();
    listeners.add(event -> {
      try {
        never.await();
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    });
    listeners.add(event -> {
      heardByThrowing.add(event);
      throw new AssertionError("planted");
    });
    listeners.add(heard::add);

    listeners.tell(1);
    listeners.tell(2);

    assertThat(List.of(heard.take(), heard.take())).containsExactly(1, 2);
    assertThat(List.of(heardByThrowing.take(), heardByThrowing.take())).containsExactly(1, 2);
    never.countDown();
  }

  @Test
  void one_that_lags_hears_a_summary_instead_of_what_it_missed() {
    ListenerRegistry<String> listeners =
        ListenerRegistry.ofChanges(environment, "test", last -> "gap to " + last);
    Queue<Runnable> executor = new ArrayDeque<>();
    List<String> heard = new ArrayList<>();
    listeners.add(heard::add, executor::add);

    for (int i = 0; i < ListenerRegistry.MAX_WAITING + 3; i++) {
      listeners.tell("" + i);
    }
    while (!executor.isEmpty()) {
      executor.remove().run();
    }

    assertThat(heard).containsExactly("gap to 1024", "1025", "1026");
  }

  @Test
  void large_events_wait_up_to_their_size() {
    ListenerRegistry<byte[]> listeners =
        ListenerRegistry.ofChanges(environment, "test", last -> new byte[0], event -> event.length);
    Queue<Runnable> executor = new ArrayDeque<>();
    List<Integer> heard = new ArrayList<>();
    listeners.add(event -> heard.add(event.length), executor::add);

    for (int i = 0; i < 4; i++) {
      listeners.tell(new byte[600_000]);
    }
    while (!executor.isEmpty()) {
      executor.remove().run();
    }

    assertThat(heard).containsExactly(0, 600_000);
  }

  @Test
  void one_that_has_left_hears_nothing_more() {
    ListenerRegistry<Integer> listeners = ListenerRegistry.ofState(environment, "test");
    Queue<Runnable> executor = new ArrayDeque<>();
    List<Integer> heard = new ArrayList<>();
    Registration registration = listeners.add(heard::add, executor::add);
    listeners.tell(1);

    registration.close();
    registration.close();
    listeners.tell(2);
    while (!executor.isEmpty()) {
      executor.remove().run();
    }

    assertThat(heard).isEmpty();
    assertThat(listeners.isEmpty()).isTrue();
  }
}
