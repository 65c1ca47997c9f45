package io.quorate.inference;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.MetricsRegistry;
import io.quorate.resilience.Deadline;
import io.quorate.resilience.Guard;
import io.quorate.resilience.RejectedException;
import io.quorate.resilience.Verdict;
import io.quorate.resilience.serving.Model;
import io.quorate.resilience.serving.ModelServer;
import io.quorate.resilience.serving.ServingOptions;
import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.security.KeyStore;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.function.UnaryOperator;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests server and client over sockets on the loopback address. */
class InferenceServerTest {
  private static final Tensors ROW = Tensors.of("x", Tensor.row(1, 2));
  private static final String REQUEST =
      "{\"id\":\"7\",\"inputs\":[{\"name\":\"x\",\"shape\":[1],\"datatype\":\"INT8\",\"data\":[5]}]}";
  private static final Duration MINUTE = Duration.ofMinutes(1);

  private final List<String> asked = new CopyOnWriteArrayList<>();
  private final CompletableFuture<Void> computing = new CompletableFuture<>();
  private final CompletableFuture<Void> proceed = new CompletableFuture<>();
  private final ModelServer<Tensors, Tensors> models =
      ModelServer.open(this::load, ServingOptions.memory(1));
  private InferenceServer server =
      InferenceServer.open(
          models, InferenceOptions.port(0).withMaxRequestBytes(1 << 20).withRequestMemoryBytes(1));

  private Model<Tensors, Tensors> load(String name, String version) throws IOException {
    asked.add(name);
    return switch (name) {
      case "missing" -> throw new NoSuchFileException("/secret/folder");
      case "damaged" -> throw new IllegalArgumentException("no model");
      default ->
          inputs ->
              switch (name) {
                case "strict" -> throw new IllegalArgumentException("input x is too small");
                case "broken" -> throw new IllegalStateException("out of order");
                case "full" -> throw RejectedException.limitExceeded("queue");
                case "slow" -> {
                  computing.complete(null);
                  proceed.join();
                  yield inputs;
                }
                default -> inputs;
              };
    };
  }

  @AfterEach
  void close() {
    proceed.complete(null);
    server.close();
    models.close();
  }

  private void reopen(InferenceOptions options) {
    server.close();
    server = InferenceServer.open(models, options);
  }

  private CompletableFuture<Tensors> infer(String model) {
    return RemoteModel.of(server.uri(), model).infer(ROW, Deadline.none());
  }

  private HttpResponse<String> post(String path, byte[] body, String encoding) throws Exception {
    HttpRequest request =
        HttpRequest.newBuilder(URI.create(server.uri() + path))
            .header("Content-Encoding", encoding)
            .POST(HttpRequest.BodyPublishers.ofByteArray(body))
            .build();
    return RemoteModel.Options.defaults()
        .client()
        .send(request, HttpResponse.BodyHandlers.ofString());
  }

  private Socket send(String text) throws IOException {
    Socket socket = new Socket(server.address().getAddress(), server.address().getPort());
    socket.setSoTimeout(60_000);
    socket.getOutputStream().write(text.getBytes(StandardCharsets.UTF_8));
    return socket;
  }

  private String exchange(String text) throws IOException {
    try (Socket socket = send(text)) {
      return new String(socket.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    }
  }

  private static String http(String path, String headers) {
    return "POST "
        + path
        + " HTTP/1.1\r\n"
        + headers
        + "Content-Length: "
        + REQUEST.length()
        + "\r\n\r\n"
        + REQUEST;
  }

  @Test
  void the_default_version_is_the_highest_that_can_be_loaded() throws Exception {
    ModelServer.Loader<Tensors, Tensors> loader =
        new ModelServer.Loader<>() {
          @Override
          public Model<Tensors, Tensors> load(String name, String version) throws IOException {
            return InferenceServerTest.this.load(version.equals("2") ? name : "good", version);
          }

          @Override
          public List<String> versions(String name) {
            return List.of("1", "2");
          }
        };
    server.close();
    try (ModelServer<Tensors, Tensors> two = ModelServer.open(loader, ServingOptions.memory(1))) {
      server = InferenceServer.open(two, InferenceOptions.port(0));
      byte[] body = REQUEST.getBytes(StandardCharsets.UTF_8);

      assertThat(post("/v2/models/good/infer", body, "identity").body())
          .contains("\"model_version\":\"2\"");
      assertThat(post("/v2/models/damaged/infer", body, "identity").body())
          .contains("\"model_version\":\"1\"");
      assertThat(exchange("GET /v2/models/damaged HTTP/1.0\r\n\r\n")).contains("200 OK");
      assertThat(post("/v2/models/damaged/versions/2/infer", body, "identity").statusCode())
          .isEqualTo(500);
      assertThat(post("/v2/models/broken/infer", body, "identity").statusCode()).isEqualTo(500);
    }
  }

  @Test
  void an_unknown_model_is_logged_without_a_stack_trace() {
    ByteArrayOutputStream logged = new ByteArrayOutputStream();
    PrintStream errors = System.err;
    System.setErr(new PrintStream(logged, true, StandardCharsets.UTF_8));
    try {
      assertThat(infer("missing")).failsWithin(MINUTE);
    } finally {
      System.setErr(errors);
    }

    assertThat(logged.toString(StandardCharsets.UTF_8))
        .contains("name=missing")
        .doesNotContain("\tat ");
  }

  @Test
  void a_failing_model_is_logged_once_and_its_exception_reaches_no_client() {
    ByteArrayOutputStream logged = new ByteArrayOutputStream();
    PrintStream errors = System.err;
    System.setErr(new PrintStream(logged, true, StandardCharsets.UTF_8));
    try {
      for (int i = 0; i < 3; i++) {
        assertThat(infer("broken").handle((answer, failure) -> String.valueOf(failure)).join())
            .contains("500")
            .doesNotContain("out of order");
      }
    } finally {
      System.setErr(errors);
    }

    assertThat(logged.toString(StandardCharsets.UTF_8))
        .containsOnlyOnce("request failed model=broken version=1")
        .contains("WARN", "out of order");
  }

  @Test
  void metrics_count_each_status_of_each_version_but_no_unknown_name() throws Exception {
    MetricsRegistry node = new MetricsRegistry();
    node.include(Guard.named("caller").build()::samples);
    reopen(InferenceOptions.port(0).withMetrics(node));
    for (String model : List.of("echo", "echo", "strict", "broken", "missing")) {
      infer(model).exceptionally(failure -> ROW).join();
    }
    post("/v2/models/echo/infer", new byte[] {'{'}, "identity");
    post("/v2/models/unheard/versions/7/infer", new byte[] {'{'}, "identity");

    assertThat(exchange("GET /metrics HTTP/1.0\r\n\r\n"))
        .contains(
            "text/plain; version=0.0.4",
            "inference_requests_total{model=\"echo\",status=\"200\",version=\"1\"} 2\n",
            "inference_requests_total{model=\"echo\",status=\"400\",version=\"1\"} 1\n",
            "inference_requests_total{model=\"strict\",status=\"400\",version=\"1\"} 1\n",
            "inference_requests_total{model=\"broken\",status=\"500\",version=\"1\"} 1\n",
            "inference_requests_total{status=\"404\"} 1\n",
            "inference_latency_nanos_count{model=\"echo\",version=\"1\"} 2\n",
            "resilience_serving_model_batches_total{model=\"echo\",name=\"models\",version=\"1\"}"
                + " 2\n",
            "resilience_guard_calls_total{name=\"caller\"} 0\n")
        .containsOnlyOnce("# TYPE resilience_serving_model_batches_total counter")
        .doesNotContain("unheard", "missing");

    server.close();
    StringBuilder afterwards = new StringBuilder();
    node.writePrometheus(afterwards);
    assertThat(afterwards).contains("resilience_guard").doesNotContain("resilience_serving");
  }

  @Test
  void the_server_is_not_ready_while_its_only_model_cannot_be_loaded() throws Exception {
    assertThat(models.load("damaged", "1")).failsWithin(MINUTE);

    assertThat(exchange("GET /v2/health/ready HTTP/1.0\r\n\r\n")).startsWith("HTTP/1.1 503");
    assertThat(exchange("GET /v2/health/live HTTP/1.0\r\n\r\n")).startsWith("HTTP/1.1 200");
  }

  @Test
  void only_the_size_of_the_body_limits_a_text_in_a_tensor() throws Exception {
    reopen(InferenceOptions.port(0));
    String photo = "A".repeat(3_000_000);
    String request = REQUEST.replace("INT8", "BYTES").replace("[5]", "[\"" + photo + "\"]");
    String longId = REQUEST.replace("7", photo);

    assertThat(
            post("/v2/models/echo/infer", request.getBytes(StandardCharsets.UTF_8), "identity")
                .body()
                .length())
        .isGreaterThan(photo.length());
    assertThat(
            post("/v2/models/echo/infer", longId.getBytes(StandardCharsets.UTF_8), "identity")
                .statusCode())
        .isEqualTo(400);
  }

  @Test
  void tensors_come_back_in_every_encoding() {
    assertThat(server.address().getAddress().isLoopbackAddress()).isTrue();
    float[] values = new float[30_000];
    Arrays.fill(values, 0.25f);
    for (int mode = 0; mode < 4; mode++) {
      RemoteModel.Options options =
          RemoteModel.Options.defaults().withBinary(mode < 2).withCompressed(mode % 2 == 0);
      List<Tensors> answers =
          RemoteModel.of(server.uri(), "echo", options)
              .version("2")
              .version("3")
              .predict(List.of(Tensors.of("x", Tensor.row(values)), ROW));
      assertThat(answers.get(0).get("x").floats()).isEqualTo(values);
      assertThat(answers.get(1).get("x").floats()).containsExactly(1, 2);
    }
    assertThat(models.loaded()).extracting(ModelServer.Loaded::version).containsExactly("3");
  }

  @Test
  void each_status_gives_the_right_verdict() {
    Map<String, Verdict> verdicts =
        Map.of(
            "echo",
            Verdict.ANSWERED,
            "strict",
            Verdict.INVALID,
            "missing",
            Verdict.REFUSED,
            "full",
            Verdict.REFUSED,
            "damaged",
            Verdict.FAILED,
            "broken",
            Verdict.FAILED);
    verdicts.forEach((model, verdict) -> {
      CompletableFuture<Tensors> call = infer(model);
      assertThat(call.handle((answer, failure) -> String.valueOf(failure)).join())
          .doesNotContain("secret");
      assertThat(Verdict.of(call)).as(model).isEqualTo(verdict);
    });
    CompletableFuture<Tensors> late =
        RemoteModel.of(server.uri(), "slow").infer(ROW, Deadline.after(Duration.ofMillis(200)));
    assertThat(late).failsWithin(MINUTE);
    assertThat(Verdict.of(late)).isIn(Verdict.TIMED_OUT, Verdict.REFUSED);
  }

  @Test
  void the_server_ends_a_request_at_the_deadline_that_it_states() throws Exception {
    String timed = REQUEST.replace("\"id\":\"7\"", "\"parameters\":{\"timeout\":100000}");
    assertThat(
            post("/v2/models/slow/infer", timed.getBytes(StandardCharsets.UTF_8), "identity")
                .statusCode())
        .isIn(503, 504);
  }

  @Test
  void pipelined_requests_are_answered_in_order() throws Exception {
    String answers =
        exchange(
            http("/v2/models/first/infer", "")
                + "GET /v2/health/live HTTP/1.1\r\n\r\n"
                + http("/v2/models/second/versions/9/infer", "Connection: close\r\n"));
    assertThat(answers)
        .containsSubsequence(
            "{\"model_name\":\"first\",\"model_version\":\"1\",\"id\":\"7\",\"outputs\":[{\"name\":\"x\",\"shape\":[1],\"datatype\":\"INT8\",\"data\":[5]}]}",
            "\"live\":true",
            "\"second\",\"model_version\":\"9\"");
  }

  @Test
  void a_name_that_could_be_a_path_reaches_no_loader() throws Exception {
    for (String model : List.of("..", "%2e%2e", "a%2Fb", "a\\b", "c:", "echo/versions/..", "")) {
      assertThat(exchange(http("/v2/models/" + model + "/infer", "Connection: close\r\n")))
          .startsWith("HTTP/1.1 400");
    }
    assertThat(asked).isEmpty();
  }

  @Test
  void oversized_bodies_are_refused_and_return_their_memory() throws Exception {
    byte[] bomb = new InferenceHttpBody(new byte[8 << 20], 8 << 20, -1).compressed("gzip").bytes();
    for (int i = 0; i < 5; i++) {
      assertThat(post("/v2/models/echo/infer", bomb, "gzip").body())
          .contains("decompressed body must have at most 1048576");
      assertThat(post("/v2/models/echo/infer", new byte[2 << 20], "identity").statusCode())
          .isEqualTo(413);
      assertThat(post("/v2/models/echo/infer", new byte[1 << 20], "identity").statusCode())
          .isEqualTo(400);
    }
    assertThat(post("/v2/models/echo/infer", bomb, "br").statusCode()).isEqualTo(415);
    assertThat(exchange("no request\r\n\r\n")).startsWith("HTTP/1.1 400");
  }

  @Test
  void a_waiting_request_holds_memory_for_its_tensors_but_not_for_its_body() throws Exception {
    BlockingQueue<Object> arrivals = new LinkedBlockingQueue<>();
    UnaryOperator<Tensors> noteArrival =
        inputs -> {
          arrivals.add(inputs);
          return inputs;
        };
    server.close();
    server =
        InferenceServer.open(
            models,
            noteArrival,
            outputs -> ROW,
            InferenceOptions.port(0).withMaxRequestBytes(1 << 20).withRequestMemoryBytes(1));
    Tensors image = Tensors.of("x", Tensor.row(new float[25_000]));
    List<CompletableFuture<Tensors>> answers = new ArrayList<>();

    // Nine tenths of the 4 MiB that all requests may hold.
    for (int i = 0; i < 37; i++) {
      answers.add(RemoteModel.of(server.uri(), "slow").infer(image, Deadline.none()));
      answers.get(i).whenComplete((outputs, failure) -> arrivals.add("answered"));
      arrivals.take();
    }
    proceed.complete(null);

    assertThat(answers).allSatisfy(answer -> assertThat(answer).succeedsWithin(MINUTE));
  }

  @Test
  void slow_clients_hold_no_thread_and_are_disconnected() throws Exception {
    List<Socket> slow = new ArrayList<>();
    for (int i = 0; i < 200; i++) {
      slow.add(send("POST /v2/models/echo/infer HTTP/1.1\r\nContent-Length: 1000000\r\n\r\n{"));
    }
    assertThat(infer("echo")).succeedsWithin(MINUTE);
    assertThat(
            Thread.getAllStackTraces().keySet().stream()
                .filter(thread -> thread.getName().startsWith("quorate-inference")))
        .hasSizeLessThanOrEqualTo(Runtime.getRuntime().availableProcessors() + 1);
    for (Socket socket : slow) {
      socket.close();
    }
    reopen(InferenceOptions.port(0).withClientTimeout(Duration.ofMillis(100)));
    assertThat(exchange("POST /v2/models/echo/infer HTTP/1.1\r\nContent-Length: 9\r\n\r\n{"))
        .isEmpty();
  }

  @Test
  void a_drain_reports_not_ready_and_finishes_its_requests() {
    RemoteModel echo = RemoteModel.of(server.uri(), "echo");
    CompletableFuture<Tensors> running = infer("slow");
    computing.join();
    assertThat(echo.isReady(MINUTE).join()).isTrue();

    assertThat(server.drain(MINUTE)).isNotDone();
    assertThat(echo.isReady(MINUTE).join()).isFalse();
    assertThat(infer("echo")).succeedsWithin(MINUTE);

    CompletableFuture<Void> drained = server.drain(Duration.ZERO);
    while (echo.isReady(MINUTE).handle((ready, failure) -> failure == null).join()) {
      assertThat(drained).isNotDone();
    }
    proceed.complete(null);
    assertThat(running).succeedsWithin(MINUTE);
    assertThat(drained).succeedsWithin(MINUTE);
  }

  @Test
  void a_draining_server_asks_its_clients_to_reconnect() throws Exception {
    assertThat(server.drain(Duration.ofHours(1))).isNotDone();

    assertThat(exchange(http("/v2/models/echo/infer", ""))).contains("200 OK", "connection: close");
  }

  @Test
  void repository_calls_are_off_by_default() throws Exception {
    assertThat(post("/v2/repository/models/echo/load", new byte[0], "identity").statusCode())
        .isEqualTo(403);
    reopen(InferenceOptions.port(0).withRepository(true));
    assertThat(post("/v2/repository/models/echo/load", new byte[0], "identity").statusCode())
        .isEqualTo(200);
    assertThat(post("/v2/repository/index", new byte[0], "identity").body()).contains("\"echo\"");
    assertThat(post("/v2/repository/models/echo/unload", new byte[0], "identity").statusCode())
        .isEqualTo(200);
    assertThat(models.loaded()).isEmpty();
  }

  @Test
  void a_client_limits_the_size_of_a_response() {
    RemoteModel.Options small = RemoteModel.Options.defaults().withMaxResponseBytes(10);
    assertThatThrownBy(() -> RemoteModel.of(server.uri(), "echo", small).predict(List.of(ROW)))
        .hasMessageContaining("at most 10 bytes");
  }

  @Test
  @Tag("campaign")
  void only_a_client_that_trusts_the_certificate_gets_an_answer_over_tls(@TempDir Path folder)
      throws Exception {
    Path file = folder.resolve("server.p12");
    char[] password = "changeit".toCharArray();
    String keytool = Path.of(System.getProperty("java.home"), "bin", "keytool").toString();
    assertThat(
            new ProcessBuilder(
                    keytool,
                    "-genkeypair",
                    "-keyalg",
                    "EC",
                    "-dname",
                    "CN=localhost",
                    "-ext",
                    "san=ip:127.0.0.1,ip:::1",
                    "-storepass",
                    "changeit",
                    "-keystore",
                    file.toString())
                .start()
                .waitFor())
        .isZero();
    KeyStore store = KeyStore.getInstance(file.toFile(), password);
    KeyManagerFactory keys = KeyManagerFactory.getInstance("PKIX");
    keys.init(store, password);
    TrustManagerFactory trust = TrustManagerFactory.getInstance("PKIX");
    trust.init(store);
    SSLContext context = SSLContext.getInstance("TLS");
    context.init(keys.getKeyManagers(), trust.getTrustManagers(), null);
    reopen(InferenceOptions.port(0).withTls(context));

    RemoteModel.Options trusting =
        RemoteModel.Options.defaults()
            .withClient(HttpClient.newBuilder().sslContext(context).build());
    assertThat(RemoteModel.of(server.uri(), "echo", trusting).infer(ROW, Deadline.none()))
        .succeedsWithin(MINUTE);
    assertThat(infer("echo")).failsWithin(MINUTE);
  }
}
