package io.quorate.cli;

import io.quorate.core.RefusedException;
import io.quorate.core.admin.Report;
import io.quorate.core.argument.Text;
import io.quorate.core.status.ReportedComponent;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** The commands for locks, daily jobs and limits. */
final class CoordinationCommands {
  private CoordinationCommands() {}

  private static ReportedComponent coordination(ClusterSession session) {
    return session.survey().find("coordination", List.of("coordination"), "");
  }

  private static List<Report> rows(
      ClusterSession session, ReportedComponent part, String action, CommandOutput out) {
    Report result = session.act(part, action, Report.EMPTY);
    if (result.flag("more")) {
      out.say("There are too many " + action + " to show them all.");
    }
    return result.reports("rows");
  }

  @Command(name = "locks", description = "List locks and elections, their holders and waiters.")
  static final class Locks extends CliCommand {
    Locks(CommandContext context) {
      super(context);
    }

    @Override
    public Integer call() {
      out.table(
          "locks",
          rows(session(), coordination(session()), "locks", out),
          "LOCK,WAITING,HOLDER",
          row -> List.of(row.text("lock"), row.number("waiting"), row.text("holder")));
      return Main.DONE;
    }
  }

  @Command(
      name = "release",
      description = "Take a lock from its holder, or give users a version of a model.")
  static final class Release extends CliCommand.Planned {
    @Parameters(index = "0", paramLabel = "LOCK|MODEL", description = "Its name, or election/NAME.")
    private String name;

    @Parameters(
        index = "1",
        arity = "0..1",
        paramLabel = "VERSION",
        description = "A published version of MODEL.")
    private Optional<String> version = Optional.empty();

    @Mixin private final ModelReleaseRun model = new ModelReleaseRun();

    Release(CommandContext context) {
      super(context);
    }

    @Override
    public Integer call() {
      if (version.isPresent()) {
        return model.run(this, name, version.get());
      } else if (!model.options().equals(Report.EMPTY)) {
        throw new IllegalArgumentException("the release of a model needs a VERSION");
      }
      ReportedComponent part = coordination(session());
      Report lock =
          Stream.of(name, "lock/" + name)
              .map(key -> session().act(part, "holder", Report.of("lock", key)))
              .filter(found -> found.has("holder"))
              .findFirst()
              .orElseThrow(() -> new RefusedException(Text.quote(name) + " has no holder"));
      if (confirm(
          "Take "
              + lock.text("lock")
              + " from "
              + lock.text("holder")
              + ". The holder is notified, and the lock is free once its lease has run out.")) {
        long millis = session().act(part, "release", lock).number("freeInMillis");
        out.progress("waiting " + (millis + 999) / 1_000 + " s for the lease to run out");
        session().pause(Duration.ofMillis(millis));
        out.say("Done.");
      }
      return Main.DONE;
    }
  }

  @Command(name = "jobs", description = "List daily jobs and their last runs.")
  static final class Jobs extends CliCommand {
    Jobs(CommandContext context) {
      super(context);
    }

    @Override
    public Integer call() {
      ReportedComponent part = coordination(session());
      List<Report> locks = rows(session(), part, "locks", out);
      out.table(
          "jobs",
          rows(session(), part, "jobs", out).stream().map(job -> withRunner(job, locks)).toList(),
          "JOB,DONE UP TO,RUNNING ON",
          row ->
              List.of(
                  row.text("job"),
                  row.flag("neverRan") ? "no run yet" : row.text("lastRun"),
                  row.text("runningOn")));
      return Main.DONE;
    }

    private static Report withRunner(Report job, List<Report> locks) {
      return job.with(
          "runningOn",
          locks.stream()
              .filter(lock -> lock.text("lock").equals("lock/daily/" + job.text("job")))
              .map(lock -> lock.text("holder"))
              .findFirst());
    }
  }

  @Command(name = "limits", description = "List shared rate limits and their use.")
  static final class Limits extends CliCommand {
    Limits(CommandContext context) {
      super(context);
    }

    @Override
    public Integer call() {
      out.table(
          "limits",
          rows(session(), coordination(session()), "limits", out),
          "LIMIT,PERIOD,PERMITS,USED OR RESERVED,PROCESSES WAITING",
          row ->
              List.of(
                  row.text("limit"),
                  row.text("period").replaceFirst("^PT", "").toLowerCase(Locale.ROOT),
                  row.number("permits"),
                  row.number("taken"),
                  row.number("waiting")));
      return Main.DONE;
    }
  }
}
