package io.quorate.resilience;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.resilience.CircuitBreaker.State;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class BreakerCallTest {
  private static final CircuitBreakerOptions OPTIONS =
      CircuitBreakerOptions.defaults().withCountWindow(10, 5);

  private final List<String> changes = new ArrayList<>();
  private long nowNanos;
  private int reached;

  private final CircuitBreaker breaker =
      CircuitBreaker.named("ranker")
          .options(OPTIONS)
          .clock(() -> nowNanos)
          .listener((from, to) -> changes.add(from + " to " + to))
          .build();

  private String fail() throws IOException {
    reached++;
    throw new IOException("down");
  }

  @Test
  void failures_reach_the_caller_until_the_breaker_opens() {
    for (int i = 0; i < 5; i++) {
      assertThatThrownBy(() -> breaker.call(() -> fail())).isInstanceOf(IOException.class);
    }

    assertThatThrownBy(() -> breaker.call(() -> fail()))
        .isInstanceOf(RejectedException.CircuitOpen.class);
    assertThat(reached).isEqualTo(5);
    assertThat(changes).containsExactly("CLOSED to OPEN");
  }

  @Test
  void the_fallback_answers_until_good_calls_close_the_breaker() throws IOException {
    for (int i = 0; i < 20; i++) {
      assertThat(breaker.call(() -> fail(), failure -> "bestsellers")).isEqualTo("bestsellers");
    }
    nowNanos += Duration.ofHours(1).toNanos();
    for (int i = 0; i < 20; i++) {
      assertThat(breaker.call(() -> "ranking")).isEqualTo("ranking");
    }

    assertThat(reached).isEqualTo(5);
    assertThat(breaker.state()).isEqualTo(State.CLOSED);
    assertThat(changes)
        .containsExactly("CLOSED to OPEN", "OPEN to HALF_OPEN", "HALF_OPEN to CLOSED");
  }

  @Test
  void a_guard_reports_the_changes_of_its_breaker_to_a_listener_and_a_lambda() throws IOException {
    Guard guard =
        Guard.named("search")
            .breaker(OPTIONS)
            .listener(
                new Listener() {
                  @Override
                  public void onTransition(String name, State from, State to, long atNanos) {
                    changes.add(name);
                  }
                })
            .listener((from, to) -> changes.add(to.name()))
            .build();
    for (int i = 0; i < 5; i++) {
      guard.call(() -> fail(), failure -> "");
    }

    assertThat(changes).containsExactly("search", "OPEN");
  }
}
