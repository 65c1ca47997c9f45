package io.quorate.examples.gateway;

import static io.quorate.core.Blocking.await;

import com.sun.net.httpserver.HttpServer;
import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.Read;
import io.quorate.core.codec.Codec;
import io.quorate.partitioning.ConsistentHashRing;
import io.quorate.partitioning.Member;
import io.quorate.partitioning.Partitioner;
import io.quorate.partitioning.RingOptions;
import io.quorate.replication.quorum.QuorumStore;
import io.quorate.resilience.CircuitBreakerOptions;
import io.quorate.resilience.Deadline;
import io.quorate.resilience.Guard;
import io.quorate.resilience.Retry;
import io.quorate.resilience.balance.LoadBalancer;
import io.quorate.resilience.balance.Policy;
import io.quorate.resilience.balance.Replica;
import java.io.IOException;
import java.io.OutputStream;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/**
 * One process of the gateway, which uses all five primitives to answer a user's request.
 *
 * <p>For each request, it reads the user's profile from a quorum store, calls the user's back end
 * through a ring, a balancer and a circuit breaker, and counts the request in a Raft state machine.
 * Requests carry their deadlines, and each server refuses requests beyond 64 at a time.
 */
public final class GatewayNode {
  /** The answer if no back end answers, or the breaker is open. */
  private static final String FALLBACK = "bestsellers";

  private static final Duration TIMEOUT = Duration.ofSeconds(10);

  private final QuorumStore<String, String> profiles;
  private final RaftNode<String, Long, UsageLedger> usage;
  private final LoadBalancer<String> backEnds;
  private final Guard guard;

  private GatewayNode(Cluster cluster, List<String> servers) {
    // The quorum store has each user's profile on three nodes.
    profiles = QuorumStore.open(cluster, "profiles", Codec.STRING, Codec.STRING);
    // The Raft node counts the requests for billing.
    usage = cluster.raft().group("usage").open(new UsageLedger(), Codec.STRING, Codec.LONG);
    cluster.follow(usage);
    // The ring gives each user a back end, and the balancer avoids back ends that fail.
    Partitioner<String> ring = ConsistentHashRing.of(Member.all(servers), RingOptions.defaults());
    backEnds =
        LoadBalancer.<String>builder()
            .policy(Policy.affinity(ring::ownersOf, 1.25))
            .build(servers.stream().map(Replica::of).toList());
    // The guard retries on another back end. Its breaker opens in an outage, not under overload.
    guard =
        Guard.named("ranker")
            .timeout(TIMEOUT)
            .retry(Retry.idempotent(3))
            .breaker(
                CircuitBreakerOptions.defaults()
                    .withTimeWindow(Duration.ofSeconds(10), 5)
                    .withFailurePercent(95))
            .build();
  }

  /** Answers {@code profile USER INTEREST}, {@code rank USER} and {@code usage}. */
  private String handle(String request, Deadline deadline) throws Exception {
    String[] words = request.split(" ", -1);
    return switch (words[0]) {
      case "profile" -> await(profiles.put(words[1], words[2]).thenApply(version -> "stored"));
      case "rank" -> rank(words[1], deadline);
      case "usage" -> await(usage.read(UsageLedger::total, Read.LINEARIZABLE)).toString();
      default -> throw new IllegalArgumentException("unknown request " + words[0]);
    };
  }

  private String rank(String user, Deadline deadline) throws Exception {
    String interest = await(profiles.get(user)).value().orElse("anything");
    String ranking =
        guard
            .within(deadline)
            .call(
                backEnds.withAffinity(user),
                server -> LoopbackHttp.post(URI.create(server), interest, timeoutWithin(deadline)),
                failure -> FALLBACK);
    await(usage.submit(user));
    return ranking;
  }

  private static Duration timeoutWithin(Deadline deadline) {
    return Duration.ofNanos(Math.min(TIMEOUT.toNanos(), deadline.remainingNanos()));
  }

  /**
   * Prints its HTTP address once it is ready, and runs until its input ends.
   *
   * @param args the node's name, the initial members, its directory, then the back ends
   */
  public static void main(String[] args) throws IOException {
    ClusterOptions options = ClusterOptions.of(args[0], args[1]).withDirectory(Path.of(args[2]));
    try (Cluster cluster = Cluster.open(options)) {
      GatewayNode node = new GatewayNode(cluster, List.of(args).subList(3, args.length));
      Thread parent = new Thread(GatewayNode::exitWithParent, "parent-watch");
      parent.setDaemon(true);
      parent.start();
      await(cluster.ready());
      HttpServer server = LoopbackHttp.serve(node::handle);
      System.out.println(LoopbackHttp.uriOf(server));
      try {
        await(cluster.ended());
      } finally {
        server.stop(0);
      }
    }
  }

  private static void exitWithParent() {
    try {
      System.in.transferTo(OutputStream.nullOutputStream());
    } catch (IOException e) {
      System.err.println("the parent process is unreachable: " + e);
    }
    System.exit(0);
  }
}
