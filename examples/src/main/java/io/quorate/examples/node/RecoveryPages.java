package io.quorate.examples.node;

import io.quorate.consensus.raft.Configuration;
import io.quorate.consensus.raft.RaftNode;
import io.quorate.core.NodeId;
import io.quorate.replication.quorum.QuorumStore;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;

/**
 * {@code /recovery}: for the permanent loss of a majority of the nodes with their disks. Both
 * requests accept the loss of data that was only on the lost disks.
 *
 * <ul>
 *   <li>{@code PUT /recovery/members} with {@code ID,...} as body makes these the only members.
 *       Send it to one survivor.
 *   <li>{@code PUT /recovery/keys} accepts this node's keys although some may be missing. Send it
 *       to nodes with new disks.
 * </ul>
 */
final class RecoveryPages {
  private static final String PATH = "/recovery/";
  private static final long WAIT_SECONDS = 30;

  private final Collection<RaftNode<?, ?, ?>> groups;
  private final Supplier<Optional<QuorumStore<String, byte[]>>> quorum;

  RecoveryPages(
      Collection<RaftNode<?, ?, ?>> groups,
      Supplier<Optional<QuorumStore<String, byte[]>>> quorum) {
    this.groups = List.copyOf(groups);
    this.quorum = quorum;
  }

  static boolean isFor(HttpRequest request) {
    return request.path().startsWith(PATH);
  }

  /**
   * Answers a request that {@link #isFor} accepts.
   *
   * @throws BadRequestException if the request is invalid
   */
  HttpReply answer(HttpRequest request) {
    if (!request.method().equals("PUT")) {
      throw new BadRequestException(405, "method must be PUT", "PUT");
    }
    return switch (request.path().substring(PATH.length())) {
      case "members" -> forceMembers(request);
      case "keys" -> acceptLoss();
      default ->
          throw new BadRequestException(
              404, "no such page; use /recovery/members or /recovery/keys");
    };
  }

  private HttpReply forceMembers(HttpRequest request) {
    Configuration survivors;
    try {
      List<NodeId> ids =
          Arrays.stream(new String(request.body(), StandardCharsets.UTF_8).strip().split(","))
              .map(NodeId::of)
              .toList();
      survivors = Configuration.of(new TreeSet<>(ids), new TreeSet<>());
    } catch (IllegalArgumentException e) {
      throw new BadRequestException(400, "the body must be ID,...: " + e.getMessage());
    }
    return await(
        CompletableFuture.allOf(
            groups.stream()
                .map(group -> group.unsafeForceMembers(survivors))
                .toArray(CompletableFuture<?>[]::new)));
  }

  private HttpReply acceptLoss() {
    return quorum
        .get()
        .map(store -> await(store.acceptLoss()))
        .orElseGet(() -> HttpReply.text(503, "the quorum store is not open yet"));
  }

  private static HttpReply await(CompletableFuture<?> future) {
    try {
      future.get(WAIT_SECONDS, TimeUnit.SECONDS);
      return new HttpReply(204, Map.of(), new byte[0]);
    } catch (ExecutionException e) {
      return HttpReply.text(503, String.valueOf(e.getCause().getMessage()));
    } catch (TimeoutException e) {
      return HttpReply.text(
          503, "not completed within " + WAIT_SECONDS + " s; it may still" + " complete");
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return HttpReply.text(503, "node is stopping");
    }
  }
}
