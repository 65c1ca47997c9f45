package io.quorate.life;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.consensus.raft.Applied;
import io.quorate.consensus.raft.CommandFailedException;
import io.quorate.consensus.raft.Frozen;
import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.raft.StateMachine;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.OperationException;
import io.quorate.core.codec.Codec;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.sim.DiskOptions;
import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/**
 * One node in each of three regions, with long idle times and a state machine that rejects some
 * commands. The only fault cuts off the farthest region.
 */
final class ThreeRegionsDeployment extends Deployment<ThreeRegionsDeployment.Service> {
  private static final Duration BUSY_TIME = Duration.ofSeconds(20);

  record Service(RaftNode<Long, Long, UsageMeter> usage, MessageBus bus) {}

  /** Adds up the used tokens, and throws for a negative number. */
  final class UsageMeter implements StateMachine<Long, Long> {
    private final NodeId node;
    private long total;

    UsageMeter(NodeId node) {
      this.node = node;
    }

    @Override
    public Long apply(Applied at, Long tokens) {
      if (tokens < 0) {
        lastRejecter = node;
        throw new IllegalArgumentException("tokens must not be negative, was " + tokens);
      }
      total += tokens;
      return total;
    }

    @Override
    public Frozen freeze() {
      byte[] state = Codec.LONG.encode(total);
      return out -> out.write(state);
    }

    @Override
    public void restore(InputStream in) throws IOException {
      total = Codec.LONG.decode(in.readAllBytes());
    }
  }

  /** The node whose replica has thrown last; null if none has. Only the script reads it. */
  private NodeId lastRejecter;

  /** The bounds of the true total. */
  private long acknowledged;

  private long submitted;

  ThreeRegionsDeployment(long seed) {
    super(seed, 3, DiskOptions.defaults());
    simulation
        .network()
        .zone("eu", NodeId.of("n1"), NodeId.of("operator"))
        .zone("us", NodeId.of("n2"))
        .zone("ap", NodeId.of("n3"), NodeId.of("n4"))
        .roundTrip("eu", "us", Duration.ofMillis(80))
        .roundTrip("us", "ap", Duration.ofMillis(150))
        .roundTrip("eu", "ap", Duration.ofMillis(220));
  }

  @Override
  ClusterOptions configure(Environment node, ClusterOptions options) {
    return options.withRaft(options.raft().withLeaderZone("eu"));
  }

  @Override
  CompletableFuture<Service> open(Cluster cluster) {
    UsageMeter meter = new UsageMeter(cluster.environment().self());
    RaftNode<Long, Long, UsageMeter> usage =
        cluster.raft().group("usage").open(meter, Codec.LONG, Codec.LONG);
    cluster.follow(usage);
    MessageBus bus = cluster.topics();
    return cluster
        .ready()
        .thenCompose(ready -> bus.create("quotes", TopicOptions.of(TopicKind.MEMORY)))
        .thenCompose(created ->
            bus.subscribe(
                "quotes", SubscribeOptions.defaults(), asked -> asked.reply(Message.of("250"))))
        .thenApply(subscribed -> new Service(usage, bus));
  }

  @Override
  void live() {
    load("a command", Duration.ofMillis(200), this::use);
    load("a rejected command", Duration.ofMillis(330), this::misuse);
    load("a linearizable read", Duration.ofMillis(470), this::readLatest);
    load("a local read", Duration.ofMillis(470), this::readLocally);
    upgrade(BUSY_TIME);
    idle(Duration.ofMinutes(5));
    cutOff("n3");
    // The sessions of Raft's clients expire after an hour.
    idle(Duration.ofMinutes(70));
    command("verify");

    long saved = acknowledged;
    restoreIntoNewCluster(backUp(), () -> acknowledged = saved);
    replace("n3", "n4");
    simulation.run(BUSY_TIME);
    verify("n4");
  }

  private void idle(Duration time) {
    initialMembers.forEach(this::drain);
    eventLog.tell("no request arrives for " + time);
    simulation.run(time);
    initialMembers.forEach(this::verify);
    initialMembers.forEach(this::admit);
    simulation.run(BUSY_TIME);
  }

  /** The partition begins before the node can learn that the others have rejected a command too. */
  private void cutOff(String name) {
    NodeId id = NodeId.of(name);
    drain(name);
    simulation.run(BUSY_TIME);
    lastRejecter = null;
    simulation.runUntil(() -> id.equals(lastRejecter), CALL_LIMIT);
    eventLog.tell(name + " is cut off");
    simulation.network().isolate(id);
    for (int round = 0; round < 3; round++) {
      call("a local read", name, Duration.ofMillis(50), this::readLocally);
      Throwable failure =
          call(
              "a request with a deadline of 1 s",
              name,
              Duration.ofMillis(1_200),
              service -> failureOf(askForQuote(service, Duration.ofSeconds(1))));
      assertThat(failure).isInstanceOf(OperationException.class);
      simulation.run(Duration.ofSeconds(10));
    }
    simulation.network().heal();
    admit(name);
    simulation.run(BUSY_TIME);
  }

  private CompletableFuture<Void> use(Service service) {
    submitted++;
    return service.usage.submit(1L).thenRun(() -> acknowledged++);
  }

  private CompletableFuture<Void> misuse(Service service) {
    return failureOf(service.usage.submit(-1L))
        .thenAccept(failure -> assertThat(failure).isInstanceOf(CommandFailedException.class));
  }

  private CompletableFuture<Void> readLatest(Service service) {
    return read(service, Read.LINEARIZABLE, acknowledged);
  }

  private CompletableFuture<Void> readLocally(Service service) {
    return read(service, Read.LOCAL, 0);
  }

  private CompletableFuture<Void> read(Service service, Read mode, long least) {
    return service
        .usage
        .read(meter -> meter.total, mode)
        .thenAccept(total -> assertThat(total).as("the total").isBetween(least, submitted));
  }

  private static CompletableFuture<Void> askForQuote(Service service, Duration deadline) {
    return service
        .bus
        .request("quotes", Message.of("mug"), deadline)
        .thenAccept(answer -> assertThat(answer.text()).isEqualTo("250"));
  }

  private static CompletableFuture<Throwable> failureOf(CompletableFuture<?> call) {
    return call.handle((result, failure) -> FailureInspector.cause(failure));
  }

  private void verify(String name) {
    call("a command", name, this::use);
    call("a rejected command", name, this::misuse);
    call("a linearizable read", name, this::readLatest);
    call("a request", name, service -> askForQuote(service, Duration.ofSeconds(5)));
  }
}
