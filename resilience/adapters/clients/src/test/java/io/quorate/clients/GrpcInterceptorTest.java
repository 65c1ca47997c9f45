package io.quorate.clients;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientInterceptors;
import io.grpc.Context;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Server;
import io.grpc.ServerServiceDefinition;
import io.grpc.Status;
import io.grpc.inprocess.InProcessChannelBuilder;
import io.grpc.inprocess.InProcessServerBuilder;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.ServerCalls;
import io.quorate.resilience.Guard;
import io.quorate.resilience.Outcome;
import io.quorate.resilience.Retry;
import io.quorate.resilience.balance.LoadBalancer;
import io.quorate.resilience.balance.Policy;
import io.quorate.resilience.balance.Replica;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Calls gRPC servers in this process, as generated stubs do. */
class GrpcInterceptorTest {
  private static final class Text implements MethodDescriptor.Marshaller<String> {
    @Override
    public InputStream stream(String value) {
      return new ByteArrayInputStream(value.getBytes(StandardCharsets.UTF_8));
    }

    @Override
    public String parse(InputStream stream) {
      try {
        return new String(stream.readAllBytes(), StandardCharsets.UTF_8);
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }
  }

  private static final MethodDescriptor<String, String> RANK =
      MethodDescriptor.newBuilder(new Text(), new Text())
          .setType(MethodDescriptor.MethodType.UNARY)
          .setFullMethodName("Ranker/Rank")
          .build();

  private final List<Server> servers = new ArrayList<>();
  private final List<ManagedChannel> channels = new ArrayList<>();
  private final List<Object> answers = new CopyOnWriteArrayList<>();
  private final Guard guard =
      Guard.named("ranker").retry(Retry.idempotent(3)).classify(this::classify).build();
  private final Metadata trailers = new Metadata();
  private final CompletableFuture<Void> received = new CompletableFuture<>();
  private final CompletableFuture<Void> cancelled = new CompletableFuture<>();

  private Outcome classify(Object answer, Throwable failure) {
    if (failure == null) {
      answers.add(answer);
    }
    return Outcome.Classifier.standard().of(answer, failure);
  }

  /** Replicas that end each call with a status; those with {@code CANCELLED} never answer. */
  private Channel channel(Status... statuses) throws IOException {
    for (Status status : statuses) {
      String name = InProcessServerBuilder.generateName();
      servers.add(
          InProcessServerBuilder.forName(name)
              .addService(
                  ServerServiceDefinition.builder("Ranker")
                      .addMethod(
                          RANK,
                          ServerCalls.asyncUnaryCall((request, answer) -> {
                            if (status.isOk()) {
                              answer.onNext("ranked " + request);
                              answer.onCompleted();
                            } else if (status.getCode() == Status.Code.CANCELLED) {
                              ((ServerCallStreamObserver<String>) answer)
                                  .setOnCancelHandler(() -> cancelled.complete(null));
                              received.complete(null);
                            } else {
                              answer.onError(status.asException(trailers));
                            }
                          }))
                      .build())
              .build()
              .start());
      channels.add(InProcessChannelBuilder.forName(name).build());
    }
    LoadBalancer<ManagedChannel> replicas =
        LoadBalancer.<ManagedChannel>builder()
            .policy(Policy.roundRobin())
            .build(channels.stream().map(Replica::of).toList());
    Channel anyChannel = channels.get(0);
    Channel channel = ClientInterceptors.intercept(anyChannel, GrpcInterceptor.of(replicas, guard));
    return channel;
  }

  @AfterEach
  void stop() {
    channels.forEach(ManagedChannel::shutdownNow);
    servers.forEach(Server::shutdownNow);
  }

  @Test
  void a_negative_pushback_prevents_the_retry() throws Exception {
    trailers.put(Metadata.Key.of("grpc-retry-pushback-ms", Metadata.ASCII_STRING_MARSHALLER), "-1");
    Channel channel = channel(Status.RESOURCE_EXHAUSTED);

    assertThatThrownBy(() -> ClientCalls.blockingUnaryCall(channel, RANK, CallOptions.DEFAULT, ""))
        .hasMessageContaining("RESOURCE_EXHAUSTED");
    assertThat(guard.stats().retries()).isZero();
  }

  @Test
  void blocking_and_asynchronous_stubs_avoid_a_failing_replica() throws Exception {
    Channel channel = channel(Status.UNAVAILABLE, Status.OK);
    for (int i = 0; i < 3; i++) {
      assertThat(ClientCalls.blockingUnaryCall(channel, RANK, CallOptions.DEFAULT, "a"))
          .isEqualTo("ranked a");
      assertThat(ClientCalls.futureUnaryCall(channel.newCall(RANK, CallOptions.DEFAULT), "b").get())
          .isEqualTo("ranked b");
    }
    assertThat(guard.stats().retries()).isPositive();
  }

  @Test
  void a_status_that_is_an_answer_is_not_retried() throws Exception {
    Channel channel = channel(Status.NOT_FOUND.withDescription("no item"));
    assertThatThrownBy(() -> ClientCalls.blockingUnaryCall(channel, RANK, CallOptions.DEFAULT, "a"))
        .hasMessage("NOT_FOUND: no item");
    assertThat(guard.stats().retries()).isZero();
  }

  @Test
  void the_caller_gets_the_last_failure_with_its_status() throws Exception {
    Channel channel = channel(Status.INTERNAL.withDescription("broken"));
    assertThatThrownBy(() -> ClientCalls.blockingUnaryCall(channel, RANK, CallOptions.DEFAULT, "a"))
        .hasMessage("INTERNAL: broken");
    assertThat(guard.stats().retries()).isEqualTo(2);
  }

  @Test
  void the_deadline_of_the_stub_ends_the_call() throws Exception {
    Channel channel = channel(Status.CANCELLED);
    CallOptions soon = CallOptions.DEFAULT.withDeadlineAfter(100, TimeUnit.MILLISECONDS);
    assertThatThrownBy(() -> ClientCalls.blockingUnaryCall(channel, RANK, soon, "a"))
        .hasMessageStartingWith("DEADLINE_EXCEEDED");
  }

  @Test
  void a_cancelled_context_is_neither_an_answer_nor_a_failure() throws Exception {
    Channel channel = channel(Status.CANCELLED);
    try (Context.CancellableContext context = Context.current().withCancellation()) {
      Future<String> call =
          context.call(
              () -> ClientCalls.futureUnaryCall(channel.newCall(RANK, CallOptions.DEFAULT), "a"));
      received.get(1, TimeUnit.MINUTES);

      context.cancel(null);

      assertThatThrownBy(call::get).hasMessageContaining("CANCELLED");
      assertThat(cancelled).succeedsWithin(Duration.ofMinutes(1));
      assertThat(guard.stats().retries()).isZero();
      assertThat(answers).isEmpty();
    }
  }

  @Test
  void a_cancellation_reaches_the_server() throws Exception {
    Future<String> call =
        ClientCalls.futureUnaryCall(
            channel(Status.CANCELLED).newCall(RANK, CallOptions.DEFAULT), "a");
    received.get(1, TimeUnit.MINUTES);
    call.cancel(true);
    assertThat(cancelled).succeedsWithin(Duration.ofMinutes(1));
  }
}
