package io.quorate.compatibility;

import io.quorate.consensus.election.DistributedLock;
import io.quorate.consensus.store.Versioned;
import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.OperationException;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.StartPosition;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.transport.Address;
import io.quorate.replication.quorum.Consistency;
import io.quorate.replication.quorum.MoveOptions;
import io.quorate.replication.quorum.ReadOptions;
import io.quorate.replication.quorum.WriteOptions;
import io.quorate.replication.training.TrainingMaster;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;

/**
 * A process that {@link Upgrade} restarts: {@code ID DIRECTORY}. Each input line is a request, with
 * a number and words. The answer is a line with that number and {@code ok}, {@code refused} or
 * {@code maybe}, in any order. Lines that begin with {@code !} report events.
 */
public final class Node {
  static final String NONE = "-";
  private static final WriteOptions WRITE =
      WriteOptions.at(Consistency.LINEARIZABLE).withTimeout(Services.PATIENCE);
  private static final ReadOptions READ =
      ReadOptions.at(Consistency.LINEARIZABLE).withTimeout(Services.PATIENCE);

  private final Environment environment;
  private final Environment workers;
  private final Training training = new Training();
  private final ExecutorService leading = Executors.newSingleThreadExecutor();
  private final Map<String, DistributedLock.Held> locks = new ConcurrentHashMap<>();
  private Services services;
  private Optional<TrainingMaster> master = Optional.empty();

  private Node(String id, Path directory) {
    environment = Environment.real(options(id).withDataDirectory(directory));
    workers = Environment.real(options("worker-" + id));
  }

  private static EnvironmentOptions options(String id) {
    return EnvironmentOptions.of(NodeId.of(id), "upgrade")
        .withListen(new Address("127.0.0.1", 0))
        .insecure();
  }

  public static void main(String[] arguments) throws IOException {
    Version.exitIfMainFails();
    Node node = new Node(arguments[0], Path.of(arguments[1]));
    say("! at " + node.environment.transport().address());
    BufferedReader in =
        new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line = in.readLine(); line != null; line = in.readLine()) {
      String[] words = line.split(" ");
      switch (words[0]) {
        case "peer" -> node.reach(NodeId.of(words[1]), Address.parse(words[2]));
        case "open" -> new Thread(node::open).start();
        case "pace" -> node.training.pace = Long.parseLong(words[1]);
        case "stop" -> {
          node.close();
          System.exit(0);
        }
        default -> node.answer(words);
      }
    }
    System.exit(2);
  }

  private static synchronized void say(String line) {
    System.out.println(line);
    System.out.flush();
  }

  private void reach(NodeId peer, Address address) {
    environment.transport().setPeer(peer, address);
    workers.transport().setPeer(peer, address);
  }

  private void open() {
    try {
      services = new Services(environment, Data.MEMBERS, MoveOptions.defaults());
      Services.await(services.topics.create(Services.TOPIC, TopicOptions.of(TopicKind.DURABLE)));
      Services.await(
          services.topics.subscribe(
              Services.TOPIC,
              SubscribeOptions.group("readers").withStart(StartPosition.EARLIEST),
              delivery -> say("! read " + delivery.message().text())));
      services.election.listen(token -> leading.execute(() -> lead(token)));
      workers.transport().setPeer(environment.self(), environment.transport().address());
      training.work(workers, services.election::leader);
      say("! ready");
    } catch (RuntimeException e) {
      e.printStackTrace();
      say("! failed " + e);
    }
  }

  /** Leads the job while this node is elected. */
  private void lead(OptionalLong token) {
    master.ifPresent(TrainingMaster::close);
    master = Optional.empty();
    if (token.isPresent()) {
      say("! leads " + token.getAsLong());
      TrainingMaster started =
          training.lead(environment, token.getAsLong(), Optional.of(services.checkpoints));
      master = Optional.of(started);
      started.report().thenAccept(report -> say("! digest " + report.digest()));
    }
  }

  private void close() {
    leading.execute(() -> lead(OptionalLong.empty()));
    workers.close();
    services.close();
  }

  private void answer(String[] words) {
    CompletableFuture<?> answer;
    try {
      answer = carryOut(words[1], words[2], words.length > 3 ? words[3] : NONE, words);
    } catch (RuntimeException e) {
      answer = CompletableFuture.failedFuture(e);
    }
    answer.whenComplete((value, failure) -> {
      if (failure == null) {
        say(words[0] + " ok " + value);
      } else {
        Throwable cause = failure instanceof CompletionException ? failure.getCause() : failure;
        boolean refused = cause instanceof OperationException e && !e.mayHaveTakenEffect();
        say(words[0] + (refused ? " refused " : " maybe ") + cause);
      }
    });
  }

  private CompletableFuture<?> carryOut(String what, String key, String value, String[] words) {
    return switch (what) {
      case "strong-get" ->
          services.strong.get(key).thenApply(found -> found.map(Versioned::value).orElse(NONE));
      case "strong-put" -> services.strong.put(key, value);
      case "strong-cas" -> compareAndSet(key, value, words[4]);
      case "quorum-get" ->
          services.quorum.get(key, READ).thenApply(found -> found.value().orElse(NONE));
      case "quorum-put" -> services.quorum.put(key, value, WRITE);
      case "eventual-get" ->
          services.eventual.get(key).thenApply(found -> found.value().orElse(NONE));
      case "eventual-put" -> services.eventual.put(key, value);
      case "merging-add" -> services.merging.update(key, (set, actor) -> set.add(actor, value));
      case "merging-has" -> services.merging.get(key).thenApply(set -> set.contains(value));
      case "publish" -> services.topics.publish(Services.TOPIC, Message.of(value).withKey(key));
      case "lock" -> lock(key);
      case "unlock" -> {
        locks.remove(key).close();
        yield CompletableFuture.completedFuture(NONE);
      }
      default -> throw new IllegalArgumentException("unknown request " + what);
    };
  }

  /** Values are never written twice, so a version identifies a value. */
  private CompletableFuture<Boolean> compareAndSet(String key, String expected, String value) {
    return services
        .strong
        .get(key)
        .thenCompose(found -> {
          if (!found.map(Versioned::value).orElse(NONE).equals(expected)) {
            return CompletableFuture.completedFuture(false);
          }
          return (found.isEmpty()
                  ? services.strong.putIfAbsent(key, value)
                  : services.strong.compareAndSet(key, found.get().version(), value))
              .thenApply(Optional::isPresent);
        });
  }

  private CompletableFuture<String> lock(String name) {
    DistributedLock lock =
        new DistributedLock(
            services.strong, name, environment.self().value(), Duration.ofSeconds(10));
    return lock.tryAcquire()
        .thenApply(held -> {
          held.ifPresent(its -> locks.put(name, its));
          return held.map(its -> "" + its.fencingToken()).orElse(NONE);
        });
  }
}
