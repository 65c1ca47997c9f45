package io.quorate.grpc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.grpc.CallOptions;
import io.grpc.ManagedChannel;
import io.grpc.StatusRuntimeException;
import io.grpc.health.v1.HealthCheckRequest;
import io.grpc.health.v1.HealthCheckResponse;
import io.grpc.health.v1.HealthCheckResponse.ServingStatus;
import io.grpc.health.v1.HealthGrpc;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.stub.ClientCalls;
import io.quorate.core.MetricsRegistry;
import io.quorate.grpc.protocol.InferParameter;
import io.quorate.grpc.protocol.ModelInferRequest;
import io.quorate.grpc.protocol.ModelInferRequest.InferInputTensor;
import io.quorate.grpc.protocol.ModelInferRequest.InferRequestedOutputTensor;
import io.quorate.grpc.protocol.ModelInferResponse;
import io.quorate.grpc.protocol.ServerReadyResponse;
import io.quorate.inference.InferenceCall;
import io.quorate.inference.InferenceOptions;
import io.quorate.inference.InferenceServer;
import io.quorate.resilience.serving.Model;
import io.quorate.resilience.serving.ModelServer;
import io.quorate.resilience.serving.ServingOptions;
import io.quorate.resilience.serving.Tensors;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.time.Duration;
import java.util.Collections;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Calls the server over sockets on the loopback address. */
class GrpcServerTest {
  private static final Duration MINUTE = Duration.ofMinutes(1);
  private static final int LIMIT = 1 << 20;

  private final CompletableFuture<Void> computing = new CompletableFuture<>();
  private final CompletableFuture<Void> proceed = new CompletableFuture<>();
  private final CompletableFuture<Void> terminated = new CompletableFuture<>();
  private final MetricsRegistry metrics = new MetricsRegistry();
  private final ModelServer<Tensors, Tensors> models =
      ModelServer.open(this::load, ServingOptions.memory(1));
  private final InferenceServer http =
      InferenceServer.open(
          models,
          InferenceOptions.port(0)
              .withMaxRequestBytes(LIMIT)
              .withRequestMemoryBytes(1)
              .withMetrics(metrics));
  private final GrpcServer server = GrpcServer.open(http.service(), 0);
  private final ManagedChannel channel =
      NettyChannelBuilder.forAddress(server.address()).usePlaintext().build();

  private final class Slow implements Model<Tensors, Tensors> {
    @Override
    public List<Tensors> predict(List<Tensors> inputs) {
      computing.complete(null);
      proceed.join();
      return inputs;
    }

    @Override
    public List<Tensors> predict(List<Tensors> inputs, CompletionStage<Void> abandoned) {
      abandoned.thenRun(() -> terminated.complete(null));
      return predict(inputs);
    }
  }

  private Model<Tensors, Tensors> load(String name, String version) throws IOException {
    return switch (name) {
      case "echo" -> inputs -> inputs;
      case "selective" ->
          inputs ->
              List.of(Tensors.of(inputs.get(0).requestedOutputs().get(0), inputs.get(0).get("x")));
      case "slow" -> new Slow();
      case "broken" -> throw new IOException("/secret/folder");
      default -> throw new NoSuchFileException("/secret/folder");
    };
  }

  @AfterEach
  void close() {
    proceed.complete(null);
    channel.shutdownNow();
    server.close();
    http.close();
    models.close();
  }

  private static ModelInferRequest.Builder request(String datatype, Long... shape) {
    ModelInferRequest.Builder request = ModelInferRequest.newBuilder().setModelName("echo");
    request.addInputsBuilder().setName("x").setDatatype(datatype).addAllShape(List.of(shape));
    return request;
  }

  private static ModelInferRequest.Builder raw(int bytes, String datatype, Long... shape) {
    return request(datatype, shape).addRawInputContents(ByteString.copyFrom(new byte[bytes]));
  }

  private static ModelInferRequest.Builder typed(String datatype, int value) {
    ModelInferRequest.Builder request = request(datatype, 1L);
    request.getInputsBuilder(0).getContentsBuilder().addIntContents(value);
    return request;
  }

  private static ModelInferRequest.Builder to(String model) {
    return typed("INT8", 5).setModelName(model);
  }

  private Future<GrpcPayload> send(String method, byte[] bytes, CallOptions options) {
    GrpcPayload request = () -> bytes;
    return ClientCalls.futureUnaryCall(
        channel.newCall(GrpcPayload.method(method), options), request);
  }

  private Future<GrpcPayload> infer(ModelInferRequest.Builder request) {
    return infer(request.build().toByteArray());
  }

  private Future<GrpcPayload> infer(byte[] request) {
    return send("ModelInfer", request, CallOptions.DEFAULT);
  }

  private static String outcome(Future<GrpcPayload> call) throws Exception {
    try {
      call.get(1, TimeUnit.MINUTES);
      return "OK";
    } catch (ExecutionException e) {
      return e.getCause().getMessage();
    }
  }

  private void assertInvalid(ModelInferRequest.Builder request, String reason) throws Exception {
    assertThat(outcome(infer(request))).startsWith("INVALID_ARGUMENT").contains(reason);
  }

  @Test
  void the_model_learns_which_outputs_a_request_names() throws Exception {
    ModelInferRequest.Builder request = to("selective");
    request.addOutputsBuilder().setName("pooled");

    assertThat(outcome(infer(request))).isEqualTo("OK");
  }

  @Test
  void a_response_has_the_form_of_its_request_and_is_counted() throws Exception {
    ModelInferResponse typed =
        ModelInferResponse.parseFrom(infer(typed("INT8", -7).setId("a")).get().bytes());
    ModelInferResponse raw = ModelInferResponse.parseFrom(infer(raw(4, "FP16", 2L)).get().bytes());

    assertThat(typed.getId()).isEqualTo("a");
    assertThat(typed.getOutputs(0).getContents().getIntContentsList()).containsExactly(-7);
    assertThat(raw.getRawOutputContents(0).size()).isEqualTo(4);
    assertThat(
            metrics.value(
                "inference_requests_total", "model", "echo", "version", "1", "status", "200"))
        .isEqualTo(2);
  }

  @Test
  void bad_input_is_named_and_does_not_affect_a_call_on_the_same_connection() throws Exception {
    Future<GrpcPayload> bystander = infer(to("slow"));
    assertThat(computing).succeedsWithin(MINUTE);

    assertInvalid(typed("INT8", 128), "input x: each element must be -128 to 127, was 128");
    assertInvalid(typed("FP32", 1), "fp32_contents must have 1 elements");
    assertInvalid(typed("FP16", 1), "needs raw_input_contents");
    assertInvalid(typed("FLOAT", 1), "was FLOAT");
    assertInvalid(raw(3, "FP32", 1L), "must have 4 bytes");
    assertInvalid(raw(4, "FP32", -1L), "was [-1]");
    assertInvalid(raw(4, "FP32", 2_000_000_000L), "more than were sent");
    assertInvalid(raw(0, "FP32", 1L << 32, 1L << 32), "fewer than 2^31");
    assertInvalid(raw(4, "FP32", 1L).addRawInputContents(ByteString.EMPTY), "had 2");
    assertInvalid(to("echo").addRawInputContents(ByteString.EMPTY), "must be empty");
    assertInvalid(to("echo").addInputs(to("echo").getInputs(0)), "different names");
    assertInvalid(to("echo").clearInputs(), "at least one");
    assertInvalid(to("../echo"), "was ../echo");
    assertInvalid(
        to("echo").addOutputs(InferRequestedOutputTensor.newBuilder().setName("€".repeat(1_000))),
        "output must be one of [x]");
    assertThat(outcome(infer(new byte[] {10, 100}))).startsWith("INVALID_ARGUMENT");
    assertThat(outcome(infer(to("missing")))).startsWith("NOT_FOUND").doesNotContain("secret");
    assertThat(outcome(infer(to("broken")))).startsWith("INTERNAL").doesNotContain("secret");

    proceed.complete(null);
    assertThat(outcome(bystander)).isEqualTo("OK");
  }

  @Test
  void oversized_requests_are_refused_and_return_their_memory() throws Exception {
    byte[] large = raw(2 * LIMIT, "INT8", 2L * LIMIT).build().toByteArray();
    ModelInferRequest.Builder manyObjects =
        to("echo")
            .addAllInputs(Collections.nCopies(100_000, InferInputTensor.getDefaultInstance()));
    CallOptions gzip = CallOptions.DEFAULT.withCompression("gzip");
    for (int i = 0; i < 6; i++) {
      assertThat(outcome(send("ModelInfer", large, gzip))).startsWith("RESOURCE_EXHAUSTED");
      assertThat(outcome(infer(manyObjects))).startsWith("RESOURCE_EXHAUSTED");
      assertThat(outcome(infer(raw(1_000_000, "INT8", 1_000_000L)))).isEqualTo("OK");
    }
    assertThat(outcome(infer(large))).startsWith("RESOURCE_EXHAUSTED");
  }

  @Test
  void small_requests_pass_while_large_ones_hold_all_memory() throws Exception {
    InferenceCall others = http.service().begin("");
    others.reserve(4L * LIMIT);

    assertThat(outcome(infer(raw(500_000, "INT8", 500_000L)))).startsWith("UNAVAILABLE");
    assertThat(outcome(infer(to("echo")))).isEqualTo("OK");
    others.release();
    assertThat(outcome(infer(raw(500_000, "INT8", 500_000L)))).isEqualTo("OK");
  }

  @Test
  @Tag("slow")
  void damaged_requests_are_answered_or_refused() throws Exception {
    List<ModelInferRequest.Builder> valid =
        List.of(typed("INT16", -300), raw(8, "BYTES", 2L), raw(6, "BOOL", 2L, 3L));
    Random random = new Random(1);
    Set<String> codes = new HashSet<>();
    for (int i = 0; i < 3_000; i++) {
      byte[] bytes = valid.get(i % valid.size()).build().toByteArray();
      for (int edits = random.nextInt(2); edits >= 0; edits--) {
        bytes[random.nextInt(bytes.length)] = (byte) random.nextInt();
      }
      codes.add(outcome(infer(bytes)).split(":", 2)[0]);
    }
    assertThat(codes).containsExactlyInAnyOrder("OK", "INVALID_ARGUMENT", "NOT_FOUND");
  }

  @Test
  void a_cancelled_call_terminates_its_computation() {
    Future<GrpcPayload> call = infer(to("slow"));
    assertThat(computing).succeedsWithin(MINUTE);
    assertThat(terminated).isNotDone();

    call.cancel(true);

    assertThat(terminated).succeedsWithin(MINUTE.dividedBy(2));
  }

  @Test
  void a_deadline_terminates_the_computation() throws Exception {
    byte[] request = to("slow").build().toByteArray();
    // On a busy machine, a short deadline may pass before the model is called.
    for (long millis = 100; !computing.isDone(); millis *= 2) {
      CallOptions soon = CallOptions.DEFAULT.withDeadlineAfter(millis, TimeUnit.MILLISECONDS);
      assertThat(outcome(send("ModelInfer", request, soon))).startsWith("DEADLINE_EXCEEDED");
    }
    assertThat(terminated).succeedsWithin(MINUTE.dividedBy(2));

    InferParameter micros = InferParameter.newBuilder().setInt64Param(1_000).build();
    assertThat(infer(to("slow").putParameters("timeout", micros)))
        .failsWithin(MINUTE.dividedBy(2))
        .withThrowableOfType(ExecutionException.class)
        .withMessageContaining("DEADLINE_EXCEEDED");
  }

  private boolean isReady() throws Exception {
    GrpcPayload response = send("ServerReady", new byte[0], CallOptions.DEFAULT).get();
    return ServerReadyResponse.parseFrom(response.bytes()).getReady();
  }

  @Test
  void a_drain_reports_not_ready_and_finishes_its_calls() throws Exception {
    Future<GrpcPayload> running = infer(to("slow"));
    assertThat(computing).succeedsWithin(MINUTE);
    assertThat(isReady()).isTrue();

    assertThat(server.drain(MINUTE)).isNotDone();
    assertThat(isReady()).isFalse();
    assertThat(outcome(infer(to("echo")))).isEqualTo("OK");

    CompletableFuture<Void> drained = server.drain(Duration.ZERO);
    while (outcome(infer(to("echo"))).equals("OK")) {
      assertThat(drained).isNotDone();
    }
    proceed.complete(null);
    assertThat(outcome(running)).isEqualTo("OK");
    assertThat(drained).succeedsWithin(MINUTE);
  }

  @Test
  void a_connection_beyond_the_limit_is_closed_until_another_one_ends() {
    try (GrpcServer limited = GrpcServer.open(http.service(), 0, 1)) {
      ManagedChannel first =
          NettyChannelBuilder.forAddress(limited.address()).usePlaintext().build();
      ManagedChannel second =
          NettyChannelBuilder.forAddress(limited.address()).usePlaintext().build();
      try {
        assertThat(isLive(first)).isTrue();
        assertThat(isLive(second)).isFalse();
        assertThat(isLive(first)).isTrue();

        first.shutdownNow();

        long deadlineNanos = System.nanoTime() + MINUTE.toNanos();
        while (!isLive(second) && System.nanoTime() - deadlineNanos < 0) {
          second.resetConnectBackoff();
        }
        assertThat(isLive(second)).isTrue();
      } finally {
        first.shutdownNow();
        second.shutdownNow();
      }
    }
  }

  private static boolean isLive(ManagedChannel channel) {
    try {
      ClientCalls.blockingUnaryCall(
          channel.newCall(GrpcPayload.method("ServerLive"), CallOptions.DEFAULT),
          () -> new byte[0]);
      return true;
    } catch (StatusRuntimeException closed) {
      return false;
    }
  }

  private static HealthCheckRequest healthOf(String service) {
    return HealthCheckRequest.newBuilder().setService(service).build();
  }

  private HealthGrpc.HealthBlockingStub health() {
    return HealthGrpc.newBlockingStub(channel).withDeadlineAfter(1, TimeUnit.MINUTES);
  }

  @Test
  void the_standard_health_check_reports_readiness() {
    assertThat(health().check(healthOf("")).getStatus()).isEqualTo(ServingStatus.SERVING);
    assertThatThrownBy(() -> health().check(healthOf("other"))).hasMessageStartingWith("NOT_FOUND");

    http.service().beginDrain();

    assertThat(health().check(healthOf(GrpcInferenceRouter.SERVICE)).getStatus())
        .isEqualTo(ServingStatus.NOT_SERVING);
  }

  @Test
  void a_health_watch_sees_a_drain_and_does_not_delay_its_end() {
    Iterator<HealthCheckResponse> watch = health().watch(healthOf(""));
    assertThat(watch.next().getStatus()).isEqualTo(ServingStatus.SERVING);

    http.service().beginDrain();
    assertThat(watch.next().getStatus()).isEqualTo(ServingStatus.NOT_SERVING);
    CompletableFuture<Void> drained = server.drain(Duration.ZERO);

    watch.forEachRemaining(
        last -> assertThat(last.getStatus()).isEqualTo(ServingStatus.NOT_SERVING));
    assertThat(drained).succeedsWithin(MINUTE);
  }
}
