package io.quorate.life;

import io.quorate.cli.SimulatedCommandLine.Result;
import io.quorate.core.NodeId;
import io.quorate.core.sim.SimDisk;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Pattern;

/** The operator's changes of the nodes. It repeats a command until the command succeeds. */
final class NodeChanges<S> {
  private static final int USAGE = 2;

  /** The words with which a command names a loss. */
  private static final Pattern LOSS = Pattern.compile("\\b(lost|loses?)\\b");

  private final Site<S> site;
  private final Faults<S> faults;
  private final Console<S> console;
  private final Operator<S> operator;

  /** The directories of removed nodes, as they were when the machines were switched off. */
  final Map<Machine<S>, SimDisk> discarded = new LinkedHashMap<>();

  NodeChanges(Site<S> site, Faults<S> faults, Console<S> console, Operator<S> operator) {
    this.site = site;
    this.faults = faults;
    this.console = console;
    this.operator = operator;
  }

  void add() {
    Machine<S> fresh = site.newMachine();
    insist("add " + fresh, Optional.empty());
    site.members.add(fresh);
    site.story.count(Step.ADD.title());
  }

  void replace(Machine<S> old) {
    Machine<S> fresh = site.newMachine();
    insist("replace " + old + " " + fresh, Optional.of(old));
    site.members.add(fresh);
    destroy(old);
    site.story.count(Step.REPLACE.title());
  }

  /** Removes a member, after adding nodes so that three stay. */
  void remove(Machine<S> old) {
    while (site.members.size() - site.leaving.size() < 4) {
      add();
    }
    if (site.members.contains(old)) {
      insist("remove " + old, Optional.of(old));
      destroy(old);
      site.story.count(Step.REMOVE.title());
    }
  }

  /** Takes a dead node out of the cluster. */
  void retire(Machine<S> dead) {
    if (site.members.size() - site.leaving.size() > 3) {
      remove(dead);
    } else {
      replace(dead);
    }
  }

  void replaceFounders() {
    for (NodeId founder : site.program.founders()) {
      Machine<S> machine = site.named(founder.value());
      if (site.members.contains(machine) && site.members.size() > 4) {
        remove(machine);
      } else if (site.members.contains(machine)) {
        replace(machine);
      }
    }
  }

  private void destroy(Machine<S> old) {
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
   * Faults may defeat the first attempt. Full disks and a dead minority may not defeat the later
   * ones.
   */
  private void insist(String command, Optional<Machine<S>> old) {
    old.ifPresent(site.leaving::add);
    for (int attempt = 1; ; attempt++) {
      Result result = console.change(command + " --patience=" + 30 * attempt + "s --execute");
      if (old.isPresent() && !old.get().dead && LOSS.matcher(result.text()).find()) {
        site.life.losses.diskDestroyed();
      }
      // An earlier attempt has gone on by itself, and the node is no longer listed.
      boolean gone =
          attempt > 1 && result.code() == USAGE && result.text().contains("must be one of");
      if (result.code() == 0 || gone) {
        return;
      } else if (attempt == 4) {
        throw Check.PROGRESS.violated("quorate " + command + " keeps failing: " + result.text());
      } else if (result.code() != Console.CANCELLED) {
        if (site.life.losses.exceedTolerance()) {
          faults.endAll();
        } else {
          faults.endAll(Step.FULL_DISK);
        }
        operator.treatment.stabilize();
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
    Machine<S> asked = site.members.get(0);
    CompletableFuture<SortedSet<NodeId>> listed =
        asked.call(service -> asked.cluster().nodes().current());
    if (!site.within(30, listed::isDone) || !listed.join().equals(expected)) {
      throw Check.HONESTY.violated(
          "the commands left the nodes " + expected + ", but the list has " + listed.getNow(null));
    }
  }
}
