package io.quorate.serve;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.inference.InferenceOptions;
import io.quorate.inference.InferenceServer;
import io.quorate.models.ModelRegistry;
import io.quorate.models.RegistryOptions;
import io.quorate.models.ReleaseOptions;
import io.quorate.onnx.Layer;
import io.quorate.onnx.OnnxExport;
import io.quorate.onnx.OnnxModel;
import io.quorate.resilience.serving.BatchOptions;
import io.quorate.resilience.serving.Model;
import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;

/** Runs the program in this process, on the loopback address. */
class MainTest {
  private static final Duration MINUTE = Duration.ofMinutes(1);
  private static final String REQUEST =
      "{\"inputs\":[{\"name\":\"x\",\"datatype\":\"FP32\",\"shape\":[1,1],\"data\":[1]}]}";

  @TempDir private Path folder;
  private final CompletableFuture<Void> stop = new CompletableFuture<>();
  private final StringWriter out = new StringWriter();
  private CompletableFuture<Integer> code = CompletableFuture.completedFuture(0);
  private HttpClient client = HttpClient.newHttpClient();

  @AfterEach
  void end() {
    stop.complete(null);
    assertThat(code).succeedsWithin(MINUTE).isEqualTo(0);
  }

  /** Writes a model that answers {@code answer} to every input. */
  private Path model(String file, float answer) throws IOException {
    Files.createDirectories(folder.resolve(file).getParent());
    return Files.write(
        folder.resolve(file),
        OnnxExport.dense(new float[] {0, answer}, List.of(new Layer(1, 1, Layer.Activation.RELU))));
  }

  private String[] words(String arguments) {
    return arguments.isEmpty()
        ? new String[0]
        : arguments.replace("~", folder.toString()).split(" ");
  }

  private URI start(String arguments) {
    CompletableFuture<URI> uri = new CompletableFuture<>();
    PrintWriter lines =
        new PrintWriter(out) {
          @Override
          public void println(String line) {
            super.println(line);
            if (line.startsWith("listening on ")) {
              uri.complete(URI.create(line.substring("listening on ".length())));
            }
          }
        };
    code =
        CompletableFuture.supplyAsync(
            () -> Main.run(stop, lines, lines, words(arguments + " --port 0")),
            task -> new Thread(task).start());
    code.whenComplete((ended, failure) -> uri.completeExceptionally(new AssertionError(out)));
    return uri.join();
  }

  private String refusal(String arguments) {
    StringWriter errors = new StringWriter();
    int exit =
        Main.run(
            CompletableFuture.completedFuture(null),
            new PrintWriter(out),
            new PrintWriter(errors),
            words(arguments));
    assertThat(errors.toString()).doesNotContain("\tat ");
    return exit + " " + errors;
  }

  private String call(HttpRequest.Builder request) throws Exception {
    HttpResponse<String> response =
        client.send(request.build(), HttpResponse.BodyHandlers.ofString());
    return response.statusCode() + " " + response.body();
  }

  private String get(URI server, String path) throws Exception {
    return call(HttpRequest.newBuilder(server.resolve(path)));
  }

  private String infer(URI server, String model, String user) throws Exception {
    return call(
        HttpRequest.newBuilder(server.resolve("/v2/models/" + model + "/infer"))
            .header("Quorate-User", user)
            .POST(HttpRequest.BodyPublishers.ofString(REQUEST)));
  }

  private static ServerSocket anyPort() throws IOException {
    return new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
  }

  private static String oneInitialMember() throws IOException {
    try (ServerSocket free = anyPort()) {
      return "a=127.0.0.1:" + free.getLocalPort();
    }
  }

  @Test
  void a_file_is_served_under_its_name_and_its_neighbours_are_not() throws Exception {
    model("model.onnx", 7);
    model("private.onnx", 8);
    URI server = start("~/model.onnx");

    assertThat(out.toString()).contains("model 1: x FP32[-1, 1] -> y FP32[-1, 1]");
    assertThat(get(server, "/v2/health/ready")).startsWith("200");
    assertThat(infer(server, "model", "ada")).startsWith("200").contains("[7.0]");
    assertThat(infer(server, "private", "ada")).startsWith("404");
  }

  @Test
  void a_folder_is_served_without_its_damaged_models() throws Exception {
    model("ranker/1.9.0/model.onnx", 1);
    model("ranker/1.10.0/model.onnx", 2);
    Files.write(folder.resolve("damaged.onnx"), new byte[10]);
    URI server = start("~");

    assertThat(out.toString()).contains("ranker 1.10.0", "not served: ", "damaged.onnx");
    assertThat(infer(server, "ranker", "ada")).contains("[2.0]");
    assertThat(infer(server, "damaged", "ada")).startsWith("500").doesNotContain(folder.toString());
  }

  @Test
  void without_torch_no_package_is_opened_and_onnx_files_beside_packages_serve() throws Exception {
    model("ranker/1/model.onnx", 1);
    Files.writeString(folder.resolve("ranker/1/model.pt2"), "never opened");
    Files.createDirectories(folder.resolve("ranker/2"));
    Files.writeString(folder.resolve("ranker/2/sm90.pt2"), "never opened");
    Files.writeString(folder.resolve("encoder.pt2"), "never opened");
    URI server = start("~");

    assertThat(out.toString()).contains("ranker 1:", "not served: encoder.pt2", "--torch FOLDER");
    assertThat(infer(server, "ranker", "ada")).contains("[1.0]");
    assertThat(infer(server, "ranker/versions/2", "ada")).startsWith("500");
  }

  @Test
  void the_default_limit_of_memory_is_that_of_the_gpu_if_there_is_one() {
    assertThat(Main.defaultMemoryBytes(OptionalLong.of(1_000))).isEqualTo(900);
    assertThat(Main.defaultMemoryBytes(OptionalLong.empty())).isGreaterThan(1 << 20);
  }

  @Test
  void a_batch_size_that_equals_the_default_still_limits_a_model_on_a_gpu() {
    Model<String, String> onGpu =
        new Model<>() {
          @Override
          public List<String> predict(List<String> inputs) {
            return inputs;
          }

          @Override
          public int chooseBatchRows(int configured) {
            return configured == 64 ? 256 : configured;
          }
        };
    BatchArguments given =
        CommandLine.populateCommand(
            new BatchArguments(), words("--batch-size a=8 --batch-size 64"));

    assertThat(new BatchArguments().rowsOf("a")).isEmpty();
    assertThat(given.rowsOf("a")).hasValue(8);
    assertThat(given.rowsOf("b")).hasValue(64);
    assertThat(new LimitedBatchModel<>(onGpu, 64).chooseBatchRows(64)).isEqualTo(64);
    assertThat(new LimitedBatchModel<>(onGpu, 512).chooseBatchRows(64)).isEqualTo(512);
  }

  @Test
  void each_wrong_argument_or_file_is_named() throws Exception {
    model("good.onnx", 1);
    model("with+sign.onnx", 1);
    model("flat/ranker/model.onnx", 1);
    Files.writeString(folder.resolve("text.onnx"), "no model");
    Files.writeString(folder.resolve("model.pt"), "no model");
    Files.writeString(folder.resolve("native.pt2"), "never opened");
    String cases =
        """
        |give either MODEL_OR_FOLDER
        ~/absent.onnx|absent.onnx does not exist
        ~/text.onnx|text.onnx
        ~/model.pt|must be a file NAME.onnx
        ~/with+sign.onnx|was with+sign
        ~/flat|expected NAME.onnx or NAME/VERSION/model.onnx
        ~/native.pt2|start the server with --torch FOLDER
        ~/good.onnx --torch ~/flat|flat
        ~/good.onnx --request-memory much|was much
        ~/good.onnx --prot 1|--prot
        ~/good.onnx --port 70000|--port must be 0 to 65535, was 70000
        ~/good.onnx --memory much|was much
        ~/good.onnx --max-request 2g|--max-request must be at most 1g
        ~/good.onnx --timeout 0s|--timeout must be
        ~/good.onnx --client-timeout 0s|--client-timeout must be
        ~/good.onnx --drain 5|was 5
        ~/good.onnx --https-key ~/model.pt|need each other
        ~/good.onnx --https-key ~/absent.pem|absent.pem is no file
        ~/good.onnx --https-key ~/model.pt --https-certificate ~/model.pt|has no certificate
        ~/good.onnx --node a --founders a=127.0.0.1:1|give either
        ~/good.onnx --grpc 70000|--grpc must be 0 to 65535, was 70000
        --join 127.0.0.1:1 --node a|--join excludes
        --join 127.0.0.1:1 --data ~/scratch --key ~/model.pt|need each other
        --node a --founders a=127.0.0.1:1 --name b|need --join
        --node a|--founders
        --node b --founders a=127.0.0.1:1|node must be one of [a]
        --node a --founders a|NAME=HOST:PORT
        --node a --founders a=127.0.0.1:1 --key ~/model.pt|need each other
        """;
    for (String each : cases.lines().toList()) {
      String[] parts = each.split("\\|");
      assertThat(refusal(parts[0])).as(each).startsWith("2 error: ").contains(parts[1]);
    }
    assertThat(refusal("--node a --founders " + oneInitialMember() + " --port 0 --data ~/model.pt"))
        .contains("error: ", "model.pt");
    try (ServerSocket taken = anyPort()) {
      assertThat(refusal("~/good.onnx --port " + taken.getLocalPort()))
          .startsWith("1 error: cannot listen on");
      assertThat(refusal("~/good.onnx --port 0 --grpc " + taken.getLocalPort()))
          .startsWith("1 error: cannot listen on");
    }
    assertThat(refusal("--help")).isEqualTo("0 ");
    assertThat(out.toString()).contains("--founders", "--https-key");
  }

  @Test
  @Tag("slow")
  void https_answers_a_client_that_trusts_the_certificate() throws Exception {
    model("model.onnx", 7);
    String openssl =
        "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=localhost -days 1"
            + " -addext subjectAltName=IP:127.0.0.1 -keyout ~/key.pem -out ~/certificate.pem";
    assertThat(new ProcessBuilder(words(openssl)).start().waitFor()).isZero();
    URI server = start("~/model.onnx --https-certificate ~/certificate.pem --https-key ~/key.pem");
    KeyStore trusted = KeyStore.getInstance("PKCS12");
    trusted.load(null, null);
    try (InputStream in = Files.newInputStream(folder.resolve("certificate.pem"))) {
      trusted.setCertificateEntry(
          "server", CertificateFactory.getInstance("X.509").generateCertificate(in));
    }
    TrustManagerFactory trust = TrustManagerFactory.getInstance("PKIX");
    trust.init(trusted);
    SSLContext context = SSLContext.getInstance("TLS");
    context.init(null, trust.getTrustManagers(), null);
    client = HttpClient.newBuilder().sslContext(context).build();

    assertThat(server).hasScheme("https");
    assertThat(infer(server, "model", "ada")).contains("[7.0]");
  }

  @Test
  @Tag("slow")
  void a_node_shows_the_metrics_of_its_cluster() throws Exception {
    URI server = start("--node a --founders " + oneInitialMember() + " --data ~/a --outcomes");

    assertThat(get(server, "/metrics")).contains("raft_", "resilience_serving_models");
    assertThat(outcome(server, "receipt=&value=1")).startsWith("200");
  }

  @Test
  @Tag("slow")
  void each_user_of_a_registry_gets_their_version_over_http() throws Exception {
    try (Cluster cluster =
        Cluster.open(
            ClusterOptions.of("a", oneInitialMember()).withDirectory(folder.resolve("a")))) {
      ModelRegistry<Tensors, Tensors> models =
          ModelRegistry.open(cluster, files -> OnnxModel.open(files.path()));
      int port = 0;
      try (InferenceServer server =
          InferenceServer.open(RegistrySource.of(models), InferenceOptions.port(port))) {
        cluster.ready().join();
        for (int version = 1; version <= 3; version++) {
          models.publish("ranker", "" + version, model(version + ".onnx", version)).join();
        }
        assertThat(infer(server.uri(), "ranker", "ada")).startsWith("404");
        models.release("ranker", "1").join();
        models.split("ranker", "2", 50).join();

        Set<String> seen = new HashSet<>();
        for (int i = 0; i < 40; i++) {
          String version = models.versionOf("ranker", "user" + i).orElseThrow();
          assertThat(infer(server.uri(), "ranker", "user" + i))
              .contains("\"model_version\":\"" + version + "\"", "[" + version + ".0]");
          seen.add(version);
        }
        assertThat(seen).containsExactlyInAnyOrder("1", "2");
        assertOutcomesNeedTheirSetting(models, server.uri());
        assertThat(infer(server.uri(), "ranker/versions/2", "ada")).contains("[2.0]");
        assertThat(infer(server.uri(), "ranker/versions/3", "ada"))
            .startsWith("404")
            .contains("version 3 of ranker is not served here; omit the version");
        assertThat(get(server.uri(), "/v2/models/ranker/config")).contains("TYPE_FP32");
        assertThat(get(server.uri(), "/v2/health/ready")).startsWith("200");

        assertThat(infer(server.uri(), "ranker/versions/1", "ada")).contains("[1.0]");
        models.release("ranker", "2", ReleaseOptions.defaults().withSteps()).join();
        models.release("ranker", "3", ReleaseOptions.defaults().withSteps()).join();
        assertThat(infer(server.uri(), "ranker/versions/1", "ada")).contains("[1.0]");
      }
    }
  }

  @Test
  void nan_and_infinity_are_found_in_every_type_of_floats() {
    List<Tensor> tensors =
        List.of(
            Tensor.row(1, Float.NaN),
            Tensor.of(new double[] {Double.NaN}, 1),
            Tensor.typed(Tensor.Type.FP16, new short[] {(short) 0xFE00}, 1),
            Tensor.typed(Tensor.Type.BF16, new short[] {0x7FC0}, 1),
            Tensor.row(Float.NEGATIVE_INFINITY),
            Tensor.typed(Tensor.Type.BF16, new short[] {0x7E00, 0x7F80}, 2),
            Tensor.typed(Tensor.Type.BF16, new short[] {0x7E00}, 1),
            Tensor.row(Float.MAX_VALUE),
            Tensor.of(new short[] {0x7FFF}, 1));

    assertThat(tensors)
        .map(tensor -> Tensors.of("y", tensor).firstNonFinite().orElse("finite"))
        .containsExactly(
            "y has NaN at index 1",
            "y has NaN at index 0",
            "y has NaN at index 0",
            "y has NaN at index 0",
            "y has Infinity at index 0",
            "y has Infinity at index 1",
            "finite",
            "finite",
            "finite");
  }

  @Test
  @Tag("slow")
  void nan_in_an_answer_is_a_failure_of_the_model_only_if_the_input_was_finite() throws Exception {
    Layer identity = new Layer(1, 1, Layer.Activation.IDENTITY);
    Path file = folder.resolve("scale.onnx");
    Files.write(file, OnnxExport.dense(new float[] {1e30f, 0}, List.of(identity)));
    try (Cluster cluster =
        Cluster.open(
            ClusterOptions.of("a", oneInitialMember()).withDirectory(folder.resolve("a")))) {
      ModelRegistry<Tensors, Tensors> models =
          ModelRegistry.open(
              cluster,
              files -> OnnxModel.open(files.path()),
              RegistryOptions.defaults(),
              ClusterModelOpener.check(false));
      try (InferenceServer server =
          InferenceServer.open(RegistrySource.of(models), InferenceOptions.port(0))) {
        cluster.ready().join();
        models.publish("scale", "1", file).join();
        models.release("scale", "1").join();

        assertThat(scale(server.uri(), "1")).startsWith("200");
        assertThat(scale(server.uri(), "NaN"))
            .startsWith("400")
            .contains("input x has NaN at index 0", "--allow-nan");
        assertThat(scale(server.uri(), "1e30"))
            .startsWith("500")
            .contains("output y has Infinity at index 0", "--allow-nan");
      }
    }
  }

  private void assertOutcomesNeedTheirSetting(ModelRegistry<Tensors, Tensors> models, URI without)
      throws Exception {
    try (InferenceServer with =
        InferenceServer.open(RegistrySource.of(models).withOutcomes(), InferenceOptions.port(0))) {
      String receipt = infer(with.uri(), "ranker", "ada").split("\"receipt\":\"")[1].split("\"")[0];
      String query = "receipt=" + receipt + "&value=";

      assertThat(outcome(with.uri(), query + 1)).startsWith("200").contains("\"counted\":true");
      assertThat(outcome(with.uri(), "receipt=&value=1")).contains("\"counted\":false");
      for (String bad : List.of(query + "NaN", query + "x", "value=1", "receipt=x&value=1")) {
        assertThat(outcome(with.uri(), bad)).startsWith("400");
      }
      assertThat(infer(without, "ranker", "ada")).doesNotContain("receipt");
      assertThat(outcome(without, query + 1)).startsWith("403").contains("--outcomes");
    }
  }

  private String outcome(URI server, String query) throws Exception {
    return call(
        HttpRequest.newBuilder(server.resolve("/v2/models/ranker/outcomes?" + query))
            .POST(HttpRequest.BodyPublishers.noBody()));
  }

  private String scale(URI server, String number) throws Exception {
    String body = REQUEST.replace("[1]}", "[" + number + "]}");
    return call(
        HttpRequest.newBuilder(server.resolve("/v2/models/scale/infer"))
            .POST(HttpRequest.BodyPublishers.ofString(body)));
  }

  @Test
  void the_options_for_batches_keep_their_defaults_and_name_a_wrong_value() throws IOException {
    BatchArguments given =
        CommandLine.populateCommand(
            new BatchArguments(), words("--batch-size a=1 --batch-size 8 --max-waiting 5"));
    assertThat(given.options()).isEqualTo(BatchOptions.defaults().withMaxRows(8).withMaxWaiting(5));
    assertThat(given.rowsByModel()).isEqualTo(Map.of("a", 1));
    assertThat(new BatchArguments().options()).isEqualTo(BatchOptions.defaults());

    assertThat(refusal("~ --max-waiting 0")).startsWith("2").contains("--max-waiting", "was 0");
    assertThat(refusal("~ --batch-size a=x")).startsWith("2").contains("--batch-size", "was x");
    assertThat(refusal("~ --batch-size =1")).startsWith("2").contains("MODEL=ROWS, was =1");
    model("ranker.onnx", 1);
    start("~ --batch-size rnaker=1");
    assertThat(out.toString()).contains("warning: --batch-size names rnaker");
  }

  @Test
  void a_control_character_in_the_name_of_an_input_is_escaped() throws Exception {
    Path file = model("model.onnx", 7);
    // In the file, a name follows its length.
    String bytes = Files.readString(file, StandardCharsets.ISO_8859_1);
    Files.writeString(file, bytes.replace("\1x", "\1\33"), StandardCharsets.ISO_8859_1);
    start("~/model.onnx");

    assertThat(out.toString()).contains("model 1: \\u001b FP32").doesNotContain("\33");
  }

  @Test
  void an_idle_connection_closes_after_the_client_timeout() throws Exception {
    model("model.onnx", 7);
    URI server = start("~/model.onnx --client-timeout 200ms");

    try (Socket idle = new Socket(server.getHost(), server.getPort())) {
      // Below the default, which would close the connection too.
      idle.setSoTimeout(55_000);
      assertThat(idle.getInputStream().read()).isEqualTo(-1);
    }
  }
}
