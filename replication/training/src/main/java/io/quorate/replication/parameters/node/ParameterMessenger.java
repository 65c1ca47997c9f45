package io.quorate.replication.parameters.node;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.remote.PeerService;
import io.quorate.core.remote.Protocol;
import io.quorate.core.remote.RequestKind;
import io.quorate.core.remote.Result;
import io.quorate.core.remote.Traffic;
import io.quorate.core.remote.WireFormat;
import io.quorate.replication.calls.PeerZoneExchange;
import io.quorate.replication.parameters.core.ParameterJobSettings;
import io.quorate.replication.parameters.core.ParameterRequest;
import io.quorate.replication.parameters.core.ParameterResponse;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * Sends questions to any node of a job, including this one, and answers those of others. Owned by
 * its event loop, on which answers arrive.
 */
final class ParameterMessenger implements AutoCloseable {
  /** Answers questions; {@code reply} may be called by any thread, once. */
  interface Role {
    void answer(ParameterRequest question, NodeId from, Consumer<ParameterResponse> reply);
  }

  private static final Duration MIN_TIMEOUT = Duration.ofSeconds(1);

  /** Short enough to find the new owner of a slot soon after a node has hung. */
  private static final Duration MAX_TIMEOUT = Duration.ofSeconds(16);

  /** A node answers only after it has written its part of the snapshot. */
  private static final Duration MIN_SNAPSHOT_TIMEOUT = Duration.ofSeconds(10);

  /** One kind for each type of question, since their costs differ. */
  private static final ClassValue<RequestKind> KINDS =
      new ClassValue<>() {
        @Override
        protected RequestKind computeValue(Class<?> type) {
          Duration min =
              type == ParameterRequest.Snapshot.class ? MIN_SNAPSHOT_TIMEOUT : MIN_TIMEOUT;
          return new RequestKind(type.getSimpleName(), trafficOf(type), min)
              .withMaxTimeout(MAX_TIMEOUT);
        }
      };

  private static final List<Class<?>> ROWS =
      List.of(
          ParameterRequest.Fetch.class,
          ParameterRequest.Add.class,
          ParameterRequest.Look.class,
          ParameterRequest.Renew.class);
  private static final List<Class<?>> TRANSFERS =
      List.of(ParameterRequest.Copy.class, ParameterRequest.Scan.class, ParameterRequest.Put.class);

  private final NodeId self;
  private final PeerService<ParameterRequest, ParameterResponse> peers;
  private final PeerZoneExchange zones;

  private Optional<Role> leader = Optional.empty();
  private Optional<Role> server = Optional.empty();

  /**
   * Opens the exchange of this node.
   *
   * @throws IllegalStateException if this node has already opened one for the same job
   */
  ParameterMessenger(Environment environment, ParameterJobSettings job, EventLoop loop) {
    this.self = environment.self();
    Protocol<ParameterRequest, ParameterResponse> protocol =
        new Protocol<>(
            new WireFormat<>(
                ParameterRequest::encode, bytes -> ParameterRequest.decode(bytes, job)),
            new WireFormat<>(ParameterResponse::encode, ParameterResponse::decode),
            question -> KINDS.get(question.getClass()));
    this.peers =
        PeerService.open(environment, "parameters." + job.name, loop, protocol, this::answer);
    this.zones = new PeerZoneExchange(environment, "parameter-zones." + job.name, loop);
  }

  PeerZoneExchange zones() {
    return zones;
  }

  void lead(Role role) {
    leader = Optional.of(role);
  }

  void serve(Role role) {
    server = Optional.of(role);
  }

  /**
   * Sends a question; fails if there is no answer within a time-out that follows the round trips.
   */
  CompletableFuture<ParameterResponse> ask(NodeId to, ParameterRequest question) {
    return peers.ask(to, question).thenApply(Result::orThrow);
  }

  private static Traffic trafficOf(Class<?> type) {
    if (ROWS.contains(type)) {
      return Traffic.FOREGROUND;
    }
    return TRANSFERS.contains(type) ? Traffic.BULK : Traffic.CONTROL;
  }

  private CompletableFuture<ParameterResponse> answer(NodeId from, ParameterRequest question) {
    CompletableFuture<ParameterResponse> answer = new CompletableFuture<>();
    dispatch(question, from, answer::complete);
    return answer;
  }

  private void dispatch(ParameterRequest question, NodeId from, Consumer<ParameterResponse> reply) {
    switch (question) {
      case ParameterRequest.Ping() -> reply.accept(new ParameterResponse.Taken());
      case ParameterRequest.Hello _, ParameterRequest.GaveUp _ ->
          pass(leader, question, from, reply);
      case ParameterRequest.Fetch _,
          ParameterRequest.Add _,
          ParameterRequest.Copy _,
          ParameterRequest.Snapshot _,
          ParameterRequest.Look _,
          ParameterRequest.Renew _,
          ParameterRequest.Describe _,
          ParameterRequest.Put _,
          ParameterRequest.Scan _ ->
          pass(server, question, from, reply);
    }
  }

  private void pass(
      Optional<Role> role,
      ParameterRequest question,
      NodeId from,
      Consumer<ParameterResponse> reply) {
    if (role.isEmpty()) {
      reply.accept(new ParameterResponse.Later(self + " has no part in this"));
    } else {
      role.get().answer(question, from, reply);
    }
  }

  @Override
  public void close() {
    peers.close();
    zones.close();
  }
}
