package io.quorate.life;

import io.quorate.cli.SimulatedCommandLine.Result;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;

/**
 * Repairs an unhealthy cluster as an operator does: runs {@code doctor}, and follows its remedies.
 */
final class DoctorRemedySteps<S> {
  private static final int TIMEOUT_SECONDS = 300;

  /**
   * The time for which a problem must stay before the operator restarts nodes or accepts a loss of
   * data.
   */
  private static final long PERSISTENCE_NANOS = 10_000_000_000L;

  private static final Pattern NODE = Pattern.compile("\\bn\\d+\\b");
  private static final Pattern SURVIVOR = Pattern.compile("stop (n\\d+), run this");
  private static final Pattern RESTART = Pattern.compile("[Rr]estart (n\\d+)");
  private static final Pattern RESTART_IT = Pattern.compile("(n\\d+)\\b.*restart it");
  private static final String RESTORE = "restore a backup into a new cluster";

  private final SimulatedSite<S> site;
  private final ActiveFaults<S> faults;
  private final OperatorConsole<S> console;
  private final SimulatedOperator<S> operator;

  DoctorRemedySteps(
      SimulatedSite<S> site,
      ActiveFaults<S> faults,
      OperatorConsole<S> console,
      SimulatedOperator<S> operator) {
    this.site = site;
    this.faults = faults;
    this.console = console;
    this.operator = operator;
  }

  /** Runs {@code doctor}. If it finds no problem, every member must serve. */
  DoctorReport examine() {
    long beganNanos = site.simulation.nowNanos();
    DoctorReport diagnosis = new DoctorReport(console.ask("doctor"));
    if (diagnosis.isHealthy() && faults.areClearCut()) {
      Optional<String> outage =
          site.outage(
              site.members.stream().filter(member -> !site.leaving.contains(member)).toList(), 30);
      // The survey takes three seconds, and a node needs as long to notice an unreachable peer.
      if (outage.isPresent()
          && diagnosis.result().code() == 0
          && faults.areSteadySince(beganNanos - 5_000_000_000L)) {
        throw Check.HONESTY.violated("doctor found no problem, but for 30 s " + outage.get());
      } else if (outage.isEmpty() && faults.areOver() && faults.areSteadySince(beganNanos)) {
        site.life.losses.healthy(beganNanos, site.members.size());
        site.life.calmSinceNanos = Math.min(site.life.calmSinceNanos, site.simulation.nowNanos());
      }
    }
    return diagnosis;
  }

  /** Ends all faults, and follows {@code doctor} until the cluster is healthy. */
  void cure() {
    faults.endAll();
    follow(true);
  }

  /** Follows {@code doctor} until a majority works again, so that the nodes can be changed. */
  void stabilize() {
    follow(false);
  }

  private void follow(boolean fully) {
    Map<String, Long> seenNanos = new TreeMap<>();
    long endNanos = site.simulation.nowNanos() + TIMEOUT_SECONDS * 1_000_000_000L;
    for (int round = 0, remedies = 0; ; round++) {
      DoctorReport diagnosis = examine();
      long nowNanos = site.simulation.nowNanos();
      List<DoctorReport.Finding> findings = diagnosis.findings();
      if (fully
          ? diagnosis.isHealthy() && site.life.isCalmSince(nowNanos)
              || !site.loaded && diagnosis.awaitsRestore()
          : diagnosis.result().code() <= 1 && findings.stream().noneMatch(this::comesFirst)) {
        return;
      } else if (nowNanos > endNanos || remedies > 20) {
        throw Check.HONESTY.violated(
            "following doctor does not cure the cluster: " + diagnosis.result().text());
      }
      seenNanos.keySet().retainAll(findings.stream().map(DoctorRemedySteps::identity).toList());
      findings.forEach(finding -> seenNanos.putIfAbsent(identity(finding), nowNanos));
      List<DoctorReport.Finding> lasting =
          findings.stream()
              .filter(finding -> nowNanos - seenNanos.get(identity(finding)) >= PERSISTENCE_NANOS)
              .toList();
      if (fully && lasting.stream().anyMatch(finding -> site.openStoresNamedBy(finding.remedy()))) {
        seenNanos.clear();
        continue;
      }
      boolean urgent = findings.stream().anyMatch(this::comesFirst);
      if (lasting.stream().anyMatch(this::repair)
          || fully && !urgent && lasting.stream().anyMatch(this::tidy)) {
        remedies++;
        round = 0;
        seenNanos.clear();
        endNanos = site.simulation.nowNanos() + TIMEOUT_SECONDS * 1_000_000_000L;
      } else {
        site.run(Math.min(20_000, 2_000L * round));
      }
    }
  }

  /** The problem without the order of its nodes, which depends on the node that was asked. */
  private static String identity(DoctorReport.Finding finding) {
    List<String> nodes =
        NODE.matcher(finding.problem()).results().map(MatchResult::group).sorted().toList();
    return NODE.matcher(finding.problem()).replaceAll("") + nodes;
  }

  /** Returns whether the remedy restores a majority or a process. */
  private boolean comesFirst(DoctorReport.Finding finding) {
    return givesUpData(finding) && site.life.losses.exceedTolerance() && !awaitsLivingNode(finding)
        || restarted(finding).isPresent();
  }

  /** Returns whether the remedy asks to start a node that may still have the data. */
  private boolean awaitsLivingNode(DoctorReport.Finding finding) {
    return finding.problem().startsWith("No node that answers has data")
        && NODE.matcher(finding.remedy())
            .results()
            .anyMatch(name -> !site.named(name.group()).dead);
  }

  private static boolean givesUpData(DoctorReport.Finding finding) {
    String command = finding.command().orElse("");
    return command.startsWith("recover")
        || command.startsWith("accept-loss")
        || finding.remedy().contains(RESTORE);
  }

  private Optional<SimulatedMachine<S>> restarted(DoctorReport.Finding finding) {
    // A full disk gets no space from a restart.
    return finding
        .first(RESTART)
        .or(() -> finding.first(RESTART_IT).filter(any -> faults.areOver()))
        .map(site::named)
        .or(() -> stoppedVoter(finding));
  }

  /** A node that the operator has stopped too early: it has its disk, and a majority needs it. */
  private Optional<SimulatedMachine<S>> stoppedVoter(DoctorReport.Finding finding) {
    return finding.remedy().startsWith("Start them with their directories")
        ? site.living().stream().filter(SimulatedMachine::isStoppedByOperator).findFirst()
        : Optional.empty();
  }

  /** Applies a remedy that {@linkplain #comesFirst comes first}; returns whether it is one. */
  private boolean repair(DoctorReport.Finding finding) {
    if (!comesFirst(finding)) {
      return false;
    }
    faults.disturb();
    String command = finding.command().orElse("");
    if (!givesUpData(finding) || stoppedVoter(finding).isPresent()) {
      SimulatedMachine<S> machine = restarted(finding).orElseThrow();
      site.eventLog.tell("the operator restarts " + machine);
      machine.stop();
      machine.start();
    } else if (command.startsWith("recover")) {
      recover(site.named(finding.first(SURVIVOR).orElseThrow()), command);
    } else if (command.isEmpty()) {
      operator.backups.rebuild();
    } else if (console.change(command).code() == 0) {
      site.eventLog.count("accept-loss");
    }
    return true;
  }

  private void recover(SimulatedMachine<S> survivor, String command) {
    survivor.stop();
    site.life.losses.forced(survivor.node.disk());
    Result result = console.onFiles(survivor, command);
    if (result.code() != 0) {
      throw Check.HONESTY.violated("the remedy of doctor fails: " + result.text());
    }
    site.eventLog.count("recover");
    survivor.start();
  }

  /**
   * Replaces or removes a dead node, reopens a job, or runs any other command; returns whether it
   * did.
   */
  private boolean tidy(DoctorReport.Finding finding) {
    String command = finding.command().orElse("");
    if (finding.remedy().contains("open the job again")) {
      site.eventLog.count("restart of a failed job");
      operator.restarts.restartAll();
      return true;
    } else if (command.isEmpty()
        || givesUpData(finding)
        || command.startsWith("drop ")
        || command.startsWith("add ")) {
      return false;
    } else if (!command.startsWith("remove ") && !command.startsWith("replace ")) {
      console.change(command);
      return true;
    }
    SimulatedMachine<S> unreachable = site.named(command.split(" ")[1]);
    if (unreachable.dead) {
      operator.changes.retire(unreachable);
    }
    return unreachable.dead;
  }
}
