package io.quorate.resilience.recipes;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.lang.reflect.Field;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.slf4j.MDC;
import org.slf4j.helpers.BasicMDCAdapter;

class ContextRecipeTest {
  private Object adapter;

  private static Field adapterField() throws NoSuchFieldException {
    Field field = MDC.class.getDeclaredField("MDC_ADAPTER");
    field.setAccessible(true);
    return field;
  }

  /** The tests' logger has no context of its own. */
  @BeforeEach
  void keepContext() throws ReflectiveOperationException {
    MDC.getMDCAdapter();
    adapter = adapterField().get(null);
    adapterField().set(null, new BasicMDCAdapter());
  }

  @AfterEach
  void restore() throws ReflectiveOperationException {
    adapterField().set(null, adapter);
  }

  @Test
  void each_attempt_logs_as_its_caller() {
    List<String> users = new CopyOnWriteArrayList<>();
    MDC.put("user", "alice");

    CompletableFuture<String> call =
        new ContextRecipe()
            .guard.callAsync(attempt -> {
              users.add(MDC.get("user"));
              return attempt.number() < 3
                  ? CompletableFuture.failedFuture(new IOException("connection reset"))
                  : CompletableFuture.completedFuture("ranked");
            });

    assertThat(call.join()).isEqualTo("ranked");
    assertThat(users).containsExactly("alice", "alice", "alice");
  }

  @Test
  void a_thread_that_has_run_a_task_keeps_its_own_context() {
    MDC.put("user", "alice");
    var context = ContextRecipe.capture();
    MDC.put("user", "bob");

    context.execute(() -> assertThat(MDC.get("user")).isEqualTo("alice"));

    assertThat(MDC.get("user")).isEqualTo("bob");
  }
}
