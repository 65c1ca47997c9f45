package io.quorate.examples.conditions;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.MemoryBudget;
import io.quorate.core.NodeId;
import io.quorate.core.transport.Endpoint;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Request;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/** A client of an echo server that passes every check. Each control overrides one part of it. */
class EchoWorkload extends Workload {
  private Function<NodeId, Peer> peers;

  private record Peer(EventLoop loop, Endpoint endpoint) {}

  EchoWorkload(Cluster cluster) {
    super(cluster);
  }

  /** The bytes that each node reserves in its memory budget. */
  long reservedBytes() {
    return 1_000;
  }

  /** The size of the file of the server. */
  int fileBytes() {
    return 1_000;
  }

  @Override
  void start() {
    peers = cluster.start(List.of(cluster.victim(), Cluster.CLIENT), this::open);
  }

  private Peer open(Environment node) {
    boolean reserved = MemoryBudget.of(node).account("echoes").take(reservedBytes());
    cluster.requireSafe(reserved, "the budget is full");
    if (node.self().equals(cluster.victim())) {
      node.storage().replace("echoes", new byte[fileBytes()]);
    }
    Handler echo =
        new Handler() {
          @Override
          public void onRequest(Request request) {
            request.respond(request.payload());
          }
        };
    EventLoop loop = node.eventLoop("echo");
    return new Peer(loop, node.transport().open("echo", loop, echo));
  }

  @Override
  Optional<Cost> cost() {
    return Optional.of(Cost.trips(1, 0));
  }

  @Override
  CompletableFuture<?> operate(int number) {
    return echo(payload(number, 1_000));
  }

  @Override
  void verify() {
    cluster.retry("the last echo", () -> echo(payload(0, 1_000)));
  }

  final CompletableFuture<Void> echo(byte[] text) {
    Peer client = peers.apply(Cluster.CLIENT);
    return CompletableFuture.completedFuture(text)
        .thenComposeAsync(
            sent -> client.endpoint().request(cluster.victim(), sent, Duration.ofSeconds(5)),
            client.loop())
        .thenAccept(answer -> cluster.requireSafe(Arrays.equals(answer, text), "a wrong echo"));
  }
}
