package io.quorate.examples.systems;

import static io.quorate.core.Blocking.await;

import io.quorate.core.OperationException;
import io.quorate.core.pubsub.Message;
import io.quorate.examples.recommender.Visits;
import io.quorate.examples.systems.BackingSystems.Part;
import io.quorate.examples.systems.RecommendedPages.Source;
import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.zip.CRC32C;

/**
 * Runs the scenario: users send requests and visits while the components are killed and restarted
 * one after the other.
 */
final class OutageScenario {
  private static final List<String> REGIONS = List.of("eu", "us");
  private static final int REGULARS = 100;
  private static final int NEWCOMERS = 50;
  private static final int CHECKED = 500;

  /** The number of additional users from which each new model learns. */
  private static final int MORE_USERS = 300;

  private static final long TIMEOUT_SECONDS = 120;

  /** A user of whom all visits except the last one are known. */
  private record Visitor(int user, List<Integer> visited, int next) {}

  private final BackingSystems systems;
  private final PrintWriter out;
  private final int pages;
  private final List<int[]> histories = new ArrayList<>();
  private final List<Visitor> visitors = new ArrayList<>();

  /** The number of acknowledged visits of each user. */
  private final Map<Integer, Integer> acknowledged = new LinkedHashMap<>();

  private final List<RegionService> regions = new ArrayList<>();
  private RegionSelector selector;
  private RecommendationClient client;
  private int asked;
  private int version;
  private int acknowledgedVersion;
  private boolean complete = true;

  OutageScenario(BackingSystems systems, Visits visits, PrintWriter out) {
    this.systems = systems;
    this.out = out;
    this.pages = visits.items();
    visits
        .byUser()
        .forEach((user, history) -> {
          int[] known = Arrays.copyOf(history, history.length - 1);
          histories.add(known);
          if (known.length > 0) {
            List<Integer> visited = Arrays.stream(known).boxed().toList();
            visitors.add(new Visitor(user, visited, history[history.length - 1]));
          }
        });
  }

  /** Returns true if every request was answered and no acknowledged visit was lost. */
  boolean run() throws Exception {
    try {
      RecommendationModel first = train(MORE_USERS);
      Map<String, String> profiles = new LinkedHashMap<>();
      visitors.forEach(
          each -> profiles.put("" + each.user(), RecommendedPages.text(each.visited())));
      await(systems.profiles().putAll(profiles));
      for (String name : REGIONS) {
        regions.add(new RegionService(name, systems, first));
      }
      selector = systems.door(regions);
      client = new RecommendationClient(regions, selector);
      out.println(SceneOutcomes.title());
      scene("all healthy");
      List<Part> parts = new ArrayList<>(systems.servers());
      parts.add(regions.get(0).replicas().get(0));
      parts.add(regions.get(0));
      for (Part part : parts) {
        part.kill();
        scene(part.name() + " is killed");
        part.restart();
      }
      awaitState("all regions take their clients", selector::isSettled);
      scene("all restored");
      return isNothingLost() && complete;
    } finally {
      if (selector != null) {
        selector.close();
      }
      regions.forEach(RegionService::close);
    }
  }

  /** Trains a new model on the first {@code users}. */
  private RecommendationModel train(int users) {
    return RecommendationModel.train(
        ++version, histories.subList(0, Math.min(users, histories.size())), pages);
  }

  private void scene(String name) throws Exception {
    SceneOutcomes scene = new SceneOutcomes();
    boolean published = publish(train(version * MORE_USERS));
    int newcomers = Math.min(visitors.size(), Math.max(asked, REGULARS) + NEWCOMERS);
    for (int i = 0; i < newcomers; i++) {
      if (i < REGULARS || i >= asked) {
        ask(scene, visitors.get(i));
      }
      if (i >= Math.max(asked, REGULARS)) {
        scene.visited(visit(visitors.get(i)));
      }
    }
    asked = newcomers;
    complete &= scene.isComplete();
    out.println(scene.line(name, published));
    out.flush();
  }

  private void ask(SceneOutcomes scene, Visitor visitor) {
    long beganNanos = System.nanoTime();
    try {
      scene.answered(client.recommend(visitor.user()), System.nanoTime() - beganNanos);
    } catch (Exception e) {
      scene.unanswered();
    }
  }

  private boolean visit(Visitor visitor) throws Exception {
    boolean stored = client.visit(visitor.user(), visitor.next());
    if (stored) {
      acknowledged.put(visitor.user(), visitor.next());
    }
    return stored;
  }

  private boolean publish(RecommendationModel model) {
    try {
      Message message = Message.of(model.encode()).withKey("recommender");
      await(systems.bus().publish(BackingSystems.MODELS, message));
      acknowledgedVersion = model.version();
      return true;
    } catch (OperationException e) {
      return false;
    }
  }

  private boolean isNothingLost() throws Exception {
    int lost = 0;
    for (Map.Entry<Integer, Integer> visit : acknowledged.entrySet()) {
      String profile = await(systems.profiles().get("" + visit.getKey())).value().orElse("");
      lost += RecommendedPages.pages(profile).contains(visit.getValue()) ? 0 : 1;
    }
    out.printf("%n%d visits were acknowledged, %d of them are lost.%n", acknowledged.size(), lost);
    RecommendationModel last = train(histories.size());
    awaitState("a model is acknowledged", () -> publish(last));
    awaitState(
        "all regions have the newest model",
        () -> regions.stream().allMatch(each -> each.modelVersion() >= acknowledgedVersion));
    out.printf("All regions have model %d, the last one acknowledged.%n", acknowledgedVersion);
    out.printf("The answers to %d users have the checksum %08x.%n", checked().size(), checksum());
    return lost == 0;
  }

  private List<Visitor> checked() {
    return visitors.subList(0, Math.min(visitors.size(), CHECKED));
  }

  /** A checksum of the answers of the last model, with all visits: the same on all systems. */
  private long checksum() throws Exception {
    CRC32C checksum = new CRC32C();
    for (Visitor visitor : checked()) {
      while (!visit(visitor)) {
        TimeUnit.MILLISECONDS.sleep(100);
      }
      String answer = client.recommend(visitor.user());
      // A region that has just regained access to its profiles reads some of them later.
      while (answer.startsWith(Source.POPULAR.name())) {
        TimeUnit.MILLISECONDS.sleep(100);
        answer = client.recommend(visitor.user());
      }
      String found = answer.substring(answer.indexOf(' '));
      for (int i = 0; i < found.length(); i++) {
        checksum.update(found.charAt(i));
      }
    }
    return checksum.getValue();
  }

  private static void awaitState(String what, BooleanSupplier condition)
      throws InterruptedException {
    long beganNanos = System.nanoTime();
    while (!condition.getAsBoolean()) {
      if (System.nanoTime() - beganNanos > TimeUnit.SECONDS.toNanos(TIMEOUT_SECONDS)) {
        throw new IllegalStateException("not true after " + TIMEOUT_SECONDS + " s: " + what);
      }
      TimeUnit.MILLISECONDS.sleep(100);
    }
  }
}
