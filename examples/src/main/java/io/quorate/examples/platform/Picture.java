package io.quorate.examples.platform;

import io.quorate.consensus.raft.RaftStatus;
import io.quorate.core.NodeId;
import io.quorate.partitioning.ConsistentHashRing;
import io.quorate.partitioning.Member;
import io.quorate.partitioning.RingOptions;
import io.quorate.replication.quorum.ReplicaStatus;
import io.quorate.resilience.balance.LoadBalancer;
import io.quorate.resilience.balance.RegionRouter;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;

/** A scene as plain maps and lists, to be written as JSON. */
final class Picture {
  private static final int RING_PIECES = 360;

  private final Scene scene;
  private final Pulse pulse;

  Picture(Scene scene, Pulse pulse) {
    this.scene = scene;
    this.pulse = pulse;
  }

  /** All there is to see, with the lines of the chronicle after {@code line}. */
  Map<String, Object> after(long line) {
    Map<String, Object> picture = new LinkedHashMap<>();
    picture.put("seconds", scene.chronicle.seconds());
    picture.put("part", scene.chronicle.part());
    picture.put("prompt", scene.exam.prompt());
    picture.put("lines", scene.chronicle.after(line));
    picture.put("losses", scene.chronicle.losses());
    picture.put("beats", pulse.beats());
    picture.put("score", scene.score());
    Load load = scene.load();
    if (load != null) {
      picture.put(
          "totals",
          Map.of(
              "answered", load.answered(),
              "failed", load.failed(),
              "availability", load.availabilitySoFar()));
    }
    Platform platform = scene.platform();
    if (platform != null) {
      picture.put("serving", platform.front() != null);
      picture.put("ring", ring(platform));
      picture.put("regions", Platform.REGIONS.stream().map(x -> region(platform, x)).toList());
    }
    return picture;
  }

  /** The first owner of each piece of the feature store's ring, by index of its members. */
  private static Map<String, Object> ring(Platform platform) {
    List<String> members = platform.nodes().stream().map(node -> node.id().value()).toList();
    var ring = ConsistentHashRing.of(Member.all(members, name -> name), RingOptions.defaults());
    List<Integer> owners = new ArrayList<>();
    for (int i = 0; i < RING_PIECES; i++) {
      owners.add(members.indexOf(ring.ownerOfHash((long) (i * (0x1p63 / RING_PIECES)) << 1)));
    }
    return Map.of("members", members, "owners", owners);
  }

  private Map<String, Object> region(Platform platform, String region) {
    Map<String, Object> picture = new LinkedHashMap<>();
    picture.put("name", region);
    Front front = platform.front();
    if (front != null) {
      Map<String, Double> routes = new LinkedHashMap<>();
      for (RegionRouter.RegionStats stats : front.routers().get(region).stats()) {
        routes.put(stats.region(), stats.share());
      }
      picture.put("routes", routes);
    }
    picture.put(
        "nodes",
        platform.nodes().stream()
            .filter(node -> node.region().equals(region))
            .map(node -> node(platform, node))
            .toList());
    return picture;
  }

  private Map<String, Object> node(Platform platform, PlatformNode node) {
    Map<String, Object> picture = new LinkedHashMap<>();
    picture.put("id", node.id().value());
    picture.put("up", node.isUp());
    picture.put("cut", node.isCut());
    picture.put("kind", "replica");
    if (node.isUp()) {
      addRunning(picture, node);
    }
    addCalls(picture, platform, node);
    return picture;
  }

  private void addRunning(Map<String, Object> picture, PlatformNode node) {
    PlatformApplication application = node.application();
    RaftStatus status = application.facts.node().status();
    picture.put("role", status.role().name().toLowerCase(Locale.ROOT).replace('_', '-'));
    picture.put("term", status.term());
    picture.put("commitIndex", status.commitIndex());
    picture.put("leadsTraining", application.leadsTraining());
    picture.put("version", application.version());
    picture.put("mood", node.mood().name().toLowerCase(Locale.ROOT));
    picture.put("breaker", application.profiles.breaker().name().toLowerCase(Locale.ROOT));
    picture.put("cacheHits", application.profiles.stats().hits());
    picture.put("staleHits", application.profiles.stats().staleHits());
    ReplicaStatus store = pulse.stores().get(node.id());
    if (store != null) {
      picture.put("keys", store.keys());
      picture.put("hints", store.hints());
      picture.put("caughtUp", store.caughtUp());
    }
  }

  private static void addCalls(
      Map<String, Object> picture, Platform platform, PlatformNode replica) {
    Front front = platform.front();
    if (front == null) {
      return;
    }
    Optional<LoadBalancer.ReplicaStats<NodeId>> seen =
        front.balancers().get(replica.region()).stats().replicas().stream()
            .filter(stats -> stats.replica().target().equals(replica.id()))
            .findFirst();
    seen.ifPresent(
        stats -> {
          picture.put("state", stats.state().name().toLowerCase(Locale.ROOT).replace('_', ' '));
          picture.put("picks", stats.picks());
          picture.put("failures", stats.failures());
        });
  }
}
