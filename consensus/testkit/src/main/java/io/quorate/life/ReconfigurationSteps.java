package io.quorate.life;

import io.quorate.cli.SimulatedCommandLine.Result;
import io.quorate.consensus.coordination.NodeList;
import io.quorate.core.NodeId;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.sim.SimDisk;
import io.quorate.core.sim.SimNode;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.regex.Pattern;

/** Performs the operator's membership changes. Each command is repeated until it succeeds. */
final class ReconfigurationSteps<S> {
  private static final int USAGE = 2;
  private static final Duration JAVA_TIMEOUT = Duration.ofMinutes(2);

  /** The words with which a command names the stores that lose writes with a node. */
  private static final Pattern LOSS =
      Pattern.compile("(cannot hand over|has not handed off) \\S+/");

  private final SimulatedSite<S> site;
  private final ActiveFaults<S> faults;
  private final OperatorConsole<S> console;
  private final SimulatedOperator<S> operator;

  /** The directories of removed nodes, as they were when the machines were switched off. */
  final Map<SimulatedMachine<S>, SimDisk> discarded = new LinkedHashMap<>();

  ReconfigurationSteps(
      SimulatedSite<S> site,
      ActiveFaults<S> faults,
      OperatorConsole<S> console,
      SimulatedOperator<S> operator) {
    this.site = site;
    this.faults = faults;
    this.console = console;
    this.operator = operator;
  }

  void add() {
    SimulatedMachine<S> fresh = site.newMachine();
    introduce(fresh);
    insist("add " + fresh, Optional.empty());
    site.members.add(fresh);
    site.eventLog.count(Step.ADD.title());
  }

  void growTo(int members) {
    while (site.members.size() < members) {
      add();
    }
  }

  /** Restarts the only initial member with {@code fresh} as its peer, so that it may grow. */
  private void introduce(SimulatedMachine<S> fresh) {
    SimulatedMachine<S> first = site.members.getFirst();
    if (site.program.initialMembers().equals(List.of(first.id)) && first.peers.isEmpty()) {
      site.eventLog.tell("the operator restarts " + first + " with the peer " + fresh);
      first.peers = List.of(SimNode.addressOf(fresh.id));
      faults.disturb();
      first.stop();
      first.start();
      site.within(120, first::serves);
    }
  }

  void replace(SimulatedMachine<S> old) {
    // A change of zones moves keys to the nodes that stay, which needs room on their disks.
    SimulatedMachine<S> fresh =
        site.newMachine(faults.include(Step.FULL_DISK) ? old.zone : site.nextZone());
    if (!changeInJava(
        "replace " + old + " by " + fresh,
        old,
        list -> list.replace(old.id, fresh.id, JAVA_TIMEOUT))) {
      insist("replace " + old + " " + fresh, Optional.of(old));
    }
    site.members.add(fresh);
    destroy(old);
    site.eventLog.count(Step.REPLACE.title());
  }

  /** Removes a member, after adding nodes so that three stay. */
  void remove(SimulatedMachine<S> old) {
    while (site.members.size() - site.leaving.size() < 4) {
      add();
    }
    if (site.members.contains(old)) {
      if (!changeInJava("remove " + old, old, list -> list.remove(old.id, JAVA_TIMEOUT))) {
        insist("remove " + old, Optional.of(old));
      }
      destroy(old);
      site.eventLog.count(Step.REMOVE.title());
    }
  }

  /** Takes a dead node out of the cluster. */
  void retire(SimulatedMachine<S> dead) {
    if (site.members.size() - site.leaving.size() > 3) {
      remove(dead);
    } else {
      replace(dead);
    }
  }

  void replaceInitialMembers() {
    for (NodeId initialMember : site.program.initialMembers()) {
      SimulatedMachine<S> machine = site.named(initialMember.value());
      if (site.members.contains(machine) && site.members.size() > 4) {
        remove(machine);
      } else if (site.members.contains(machine)) {
        replace(machine);
      }
    }
  }

  /** Tries some changes through {@link NodeList} instead of a command. Returns whether it did. */
  private boolean changeInJava(
      String change, SimulatedMachine<S> old, Function<NodeList, CompletableFuture<Void>> call) {
    Optional<SimulatedMachine<S>> caller =
        site.serving().stream().filter(other -> other != old).findFirst();

    if (caller.isEmpty()
        || !faults.areAbsent()
        || console.hasMistakeDue()
        || site.simulation.random("changes").nextInt(3) > 0) {
      return false;
    }
    site.leaving.add(old);
    site.life.losses.keysMove();
    CompletableFuture<Void> done =
        caller.get().call(service -> call.apply(caller.get().cluster().nodes()));
    if (!site.within(2 * (int) JAVA_TIMEOUT.toSeconds(), done::isDone)) {
      throw Check.PROGRESS.violated("NodeList: " + change + " outlasts its timeout");
    }
    site.eventLog.tell(
        "NodeList: "
            + change
            + " -> "
            + done.handle(
                    (none, failure) -> failure == null ? "done" : FailureInspector.reason(failure))
                .join());
    site.eventLog.count("change in Java");
    site.life.losses.keysMoved();
    return !done.isCompletedExceptionally();
  }

  private void destroy(SimulatedMachine<S> old) {
    site.members.remove(old);
    site.leaving.remove(old);
    old.switchOff();
    if (!old.dead) {
      discarded.put(old, old.node.copyOfDisk());
    }
    old.dead = true;
    old.node.wipe();
  }

  /**
   * Faults may defeat the first attempt. Full disks and a dead minority must not defeat later
   * attempts.
   */
  private void insist(String command, Optional<SimulatedMachine<S>> old) {
    old.ifPresent(site.leaving::add);
    site.life.losses.keysMove();
    boolean givenUp = false;
    for (int attempt = 1; ; attempt++) {
      int seconds = faults.include(Step.LARGE_DATA) ? 300 : 30 * attempt;
      Result result = console.change(command + " --patience=" + seconds + "s --execute");
      if (old.isPresent() && !old.get().dead && LOSS.matcher(result.text()).find()) {
        if (givenUp) {
          site.life.losses.diskRebuilt();
        }
        givenUp = true;
        site.life.losses.diskDestroyed(site.disks());
      }
      // An earlier attempt has completed in the background, and the node is no longer listed.
      boolean gone =
          attempt > 1 && result.code() == USAGE && result.text().contains("must be one of");
      if (result.code() == 0 || gone) {
        if (givenUp) {
          site.life.losses.diskRebuilt();
        }
        site.life.losses.keysMoved();
        return;
      } else if (attempt == 4) {
        throw Check.PROGRESS.violated("quorate " + command + " keeps failing: " + result.text());
      } else if (result.code() != OperatorConsole.CANCELLED) {
        site.openStoresNamedBy(result.text());
        // Only a removal needs room on the nodes that stay, and it must say so.
        boolean needsRoom = command.startsWith("remove") && result.text().contains("full");
        if (site.life.losses.exceedTolerance() || needsRoom) {
          faults.endAll();
        } else {
          faults.endAll(Step.FULL_DISK);
        }
        operator.remedies.stabilize();
        if (result.text().contains("start or remove these nodes")) {
          // A shard cannot move to a dead node.
          site.members.stream()
              .filter(other -> other.dead && !site.leaving.contains(other))
              .findFirst()
              .ifPresent(this::retire);
        }
      }
    }
  }

  /** The list must be what the commands have confirmed. */
  void checkList() {
    SortedSet<NodeId> expected = new TreeSet<>();
    site.members.forEach(member -> expected.add(member.id));
    SimulatedMachine<S> asked = site.members.get(0);
    CompletableFuture<SortedSet<NodeId>> listed =
        asked.call(service -> asked.cluster().nodes().current());
    if (!site.within(30, listed::isDone) || !listed.join().equals(expected)) {
      throw Check.HONESTY.violated(
          "the commands left the nodes " + expected + ", but the list has " + listed.getNow(null));
    }
  }
}
