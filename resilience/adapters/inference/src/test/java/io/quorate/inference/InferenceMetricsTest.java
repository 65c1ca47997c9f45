package io.quorate.inference;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.MetricsRegistry;
import io.quorate.inference.InferenceMetrics.Target;
import io.quorate.resilience.serving.ModelServer;
import io.quorate.resilience.serving.ServingOptions;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests the metrics of versions, with a manual clock. */
class InferenceMetricsTest {
  private final AtomicLong nanos = new AtomicLong();
  private final ModelServer<String, String> models =
      ModelServer.open((name, version) -> inputs -> inputs, ServingOptions.memory(1));
  private final InferenceMetrics metrics =
      new InferenceMetrics(new MetricsRegistry(), models, nanos::get);

  @AfterEach
  void close() {
    models.close();
  }

  private String scrape() {
    return new String(metrics.page().body().bytes(), StandardCharsets.UTF_8);
  }

  @Test
  void a_goal_of_100_ms_is_checked_exactly() {
    metrics.answered(new Target("m", "1"), 100_000_000);
    metrics.answered(new Target("m", "1"), 100_000_001);

    assertThat(scrape().replace("\"", ""))
        .contains(
            "inference_slow_requests_total{model=m,over=50ms,version=1} 2",
            "inference_slow_requests_total{model=m,over=100ms,version=1} 1",
            "inference_slow_requests_total{model=m,over=250ms,version=1} 0");
  }

  @Test
  void a_closed_version_disappears_after_a_last_scrape() {
    models.load("m", "current").join();
    metrics.answered(new Target("m", "former"), 1);
    metrics.answered(new Target("m", "current"), 1);
    nanos.addAndGet(Duration.ofMinutes(5).toNanos());

    assertThat(scrape()).contains("version=\"former\"");
    assertThat(scrape())
        .doesNotContain("version=\"former\"")
        .contains("status=\"200\",version=\"current\"");
  }
}
