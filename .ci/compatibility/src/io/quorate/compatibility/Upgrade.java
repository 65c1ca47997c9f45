package io.quorate.compatibility;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;

/**
 * Upgrades a cluster of three released nodes under load, one after the other. Two of them are also
 * put back first, which is possible until the last one is upgraded: {@code DIRECTORY NEW OLD}, the
 * last two as class paths. Before the upgrade, one node is restarted without a change, to measure
 * the failures that a restart causes. The exit code is 1 if a guarantee is violated.
 */
public final class Upgrade {
  private static final int REQUESTS = 250;
  private static final int RESTARTS = 8;

  private final List<Member> members = new ArrayList<>();
  private final Set<String> read = ConcurrentHashMap.newKeySet();
  private final Set<String> digests = ConcurrentHashMap.newKeySet();
  private final Map<String, String> leaders = new ConcurrentHashMap<>();
  private final List<String> problems = new ArrayList<>();
  private Load load;
  private long pace;

  private Upgrade(Path directory) {
    for (String id : List.of("a", "b", "c")) {
      members.add(new Member(id, directory, this::heard));
    }
  }

  public static void main(String[] arguments) throws Exception {
    Upgrade upgrade = new Upgrade(Path.of(arguments[0]));
    try {
      upgrade.run(arguments[1], arguments[2]);
    } catch (RuntimeException e) {
      upgrade.problems.add(String.valueOf(e));
    } finally {
      upgrade.members.forEach(Member::kill);
    }
    upgrade.problems.forEach(problem -> System.out.println("BROKEN " + problem));
    System.exit(upgrade.problems.isEmpty() ? 0 : 1);
  }

  private void run(String now, String released) throws Exception {
    found(released);
    load = new Load(members);
    load.awaitMore(REQUESTS);
    load.failures();

    int allowed = restart("restarted as it is", members.get(0), released);
    for (Member member : members.subList(0, 2)) {
      costsNoMore(allowed, restart("upgraded", member, now));
    }
    for (Member member : members.subList(0, 2)) {
      costsNoMore(allowed, restart("put back", member, released));
    }
    for (int index : new int[] {2, 0, 1}) {
      costsNoMore(allowed, restart("upgraded", members.get(index), now));
    }
    load.close();
    members.forEach(member -> member.tell("pace " + Training.STEPS));
    check();
  }

  private void found(String released) throws IOException {
    for (Member member : members) {
      member.start(released);
    }
    introduce();
    members.parallelStream().forEach(member -> member.open(0));
  }

  private void introduce() {
    for (Member member : members) {
      for (Member peer : members) {
        if (peer != member) {
          member.tell("peer " + peer.id + " " + peer.address());
        }
      }
    }
  }

  /**
   * Restarts one member; returns the number of failed requests to any member until the cluster has
   * recovered.
   */
  private int restart(String how, Member member, String classPath)
      throws IOException, InterruptedException {
    long beganNanos = System.nanoTime();
    member.stop();
    load.awaitMore(REQUESTS / 2);
    member.start(classPath);
    introduce();
    pace += Training.STEPS / (RESTARTS + 1);
    members.forEach(each -> each.tell("pace " + pace));
    member.open(pace);
    load.awaitMore(REQUESTS);
    List<String> failures = load.failures();
    long millis = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - beganNanos);
    System.out.println(
        member.id + " " + how + ": " + failures.size() + " failed, " + millis + " ms");
    failures.stream().limit(5).forEach(System.out::println);
    return failures.size();
  }

  /** A new leader may have been elected, so one request of each client may fail. */
  private static void costsNoMore(int allowed, int failed) {
    if (failed > allowed + Load.CLIENTS) {
      throw new IllegalStateException(
          failed + " requests failed, where a plain restart cost " + allowed);
    }
  }

  private void heard(Member member, String[] event) {
    switch (event[0]) {
      case "read" -> read.add(event[1]);
      case "digest" -> digests.add(event[1]);
      case "leads" -> {
        String before = leaders.putIfAbsent(event[1], member.id);
        if (before != null && !before.equals(member.id)) {
          problems.add(before + " and " + member.id + " were elected with token " + event[1]);
        }
      }
      default -> problems.add(member.id + " said " + String.join(" ", event));
    }
  }

  private void check() throws InterruptedException {
    load.contradiction().ifPresent(problems::add);
    for (String store : List.of("strong", "quorum")) {
      for (Load.Noted noted : load.acknowledged(store + "-put")) {
        String[] answer = members.get(0).ask(store + "-get " + noted.key());
        if (!answer[2].equals(noted.value())) {
          problems.add(noted + " is lost: " + String.join(" ", answer));
        }
      }
    }
    List<String> missing = new ArrayList<>();
    await(() -> spread(missing));
    missing.stream().limit(5).forEach(problems::add);
    await(() -> unread().isEmpty());
    unread().ifPresent(noted -> problems.add(noted + " was published, and nobody has read it"));
    await(() -> !digests.isEmpty());
    if (!digests.equals(Set.of(Training.undisturbed()))) {
      problems.add("training ended with " + digests + ", not " + Training.undisturbed());
    }
    System.out.println(
        load.size()
            + " answers, "
            + read.size()
            + " messages read, "
            + leaders.size()
            + " times elected, training ended with "
            + digests);
  }

  /** Returns whether every member has all acknowledged writes of the eventual stores. */
  private boolean spread(List<String> missing) {
    missing.clear();
    for (Member member : members) {
      for (Load.Noted noted : load.acknowledged("eventual-put")) {
        if (!member.ask("eventual-get " + noted.key())[2].equals(noted.value())) {
          missing.add(noted + " is not on " + member.id);
        }
      }
      for (Load.Noted noted : load.acknowledged("merging-add")) {
        if (!member.ask("merging-has " + noted.key() + " " + noted.value())[2].equals("true")) {
          missing.add(noted + " is not on " + member.id);
        }
      }
    }
    return missing.isEmpty();
  }

  private Optional<Load.Noted> unread() {
    return load.acknowledged("publish").stream()
        .filter(noted -> !read.contains(noted.value()))
        .findAny();
  }

  private static void await(BooleanSupplier condition) throws InterruptedException {
    long endNanos = System.nanoTime() + Services.PATIENCE.toNanos();
    while (!condition.getAsBoolean() && System.nanoTime() - endNanos < 0) {
      TimeUnit.MILLISECONDS.sleep(50);
    }
  }
}
