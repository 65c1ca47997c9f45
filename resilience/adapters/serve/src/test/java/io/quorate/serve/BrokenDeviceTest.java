package io.quorate.serve;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.inference.InferenceOptions;
import io.quorate.inference.ModelSource;
import io.quorate.resilience.serving.BrokenDeviceException;
import io.quorate.resilience.serving.ModelServer;
import io.quorate.resilience.serving.ServingOptions;
import io.quorate.resilience.serving.Tensors;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Runs the server around a model that always fails. */
@Tag("slow")
class BrokenDeviceTest {
  private static final Duration MINUTE = Duration.ofMinutes(1);
  private static final String REQUEST =
      "{\"inputs\":[{\"name\":\"x\",\"datatype\":\"FP32\",\"shape\":[1],\"data\":[1]}]}";

  private final CompletableFuture<Void> stop = new CompletableFuture<>();
  private final CompletableFuture<URI> uri = new CompletableFuture<>();
  private final StringWriter output = new StringWriter();
  private volatile boolean hasLeft;

  /** Returns the exit code. */
  private int serve(RuntimeException failure) {
    ModelServer<Tensors, Tensors> server =
        ModelServer.open(
            (_, _) ->
                _ -> {
                  throw failure;
                },
            ServingOptions.memory(1));
    ServedModels models =
        new ServedModels(
            ModelSource.of(server),
            server.ended(),
            http -> uri.complete(http.uri()),
            () -> hasLeft = true,
            server::close);
    PrintWriter out = new PrintWriter(output);
    try {
      new ServerRunner(Optional.of(0), Duration.ZERO, out)
          .run(models, InferenceOptions.port(0), stop);
      return 0;
    } catch (RuntimeException e) {
      return Main.report(e, out);
    }
  }

  private CompletableFuture<Integer> start(RuntimeException failure) {
    return CompletableFuture.supplyAsync(() -> serve(failure), Thread.ofPlatform()::start);
  }

  private int infer() throws Exception {
    assertThat(uri).succeedsWithin(MINUTE);
    HttpRequest request =
        HttpRequest.newBuilder(uri.join().resolve("/v2/models/ranker/infer"))
            .POST(HttpRequest.BodyPublishers.ofString(REQUEST))
            .build();
    try (HttpClient client = HttpClient.newHttpClient()) {
      return client.send(request, HttpResponse.BodyHandlers.discarding()).statusCode();
    }
  }

  @Test
  void a_broken_device_ends_the_server_with_code_1_after_its_callers_have_status_503()
      throws Exception {
    CompletableFuture<Integer> code = start(new BrokenDeviceException("device-side assert", null));

    assertThat(infer()).isEqualTo(503);
    assertThat(code).succeedsWithin(MINUTE).isEqualTo(1);
    assertThat(output.toString()).contains("error: the device broke", "ranker 1", "device-side");
    assertThat(hasLeft).isFalse();
  }

  @Test
  void control_another_failure_leaves_the_server_running() throws Exception {
    CompletableFuture<Integer> code = start(new IllegalStateException("out of memory"));

    assertThat(infer()).isEqualTo(500);
    assertThat(infer()).isEqualTo(500);
    stop.complete(null);
    assertThat(code).succeedsWithin(MINUTE).isEqualTo(0);
    assertThat(hasLeft).isTrue();
  }
}
