package io.quorate.cli;

import io.quorate.core.admin.Report;
import io.quorate.core.argument.Text;
import io.quorate.core.status.ReportedComponent;
import java.time.Duration;
import java.time.OffsetDateTime;
import java.time.format.DateTimeParseException;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The commands for replicated topics. */
final class TopicCommands {
  private static final Duration RESEND_TIMEOUT = Duration.ofHours(1);

  private TopicCommands() {}

  /** Selects the topics of an application that has several groups of them. */
  static final class Bus {
    @Option(names = "--bus", paramLabel = "NAME", description = "Needed if there are several.")
    private String name = "";

    ReportedComponent find(ClusterSession session) {
      return session.survey().find("bus", List.of("topics"), name);
    }
  }

  @Command(name = "topics", description = "List topics, and the lag of each group.")
  static final class Topics extends CliCommand {
    @Mixin private final Bus bus = new Bus();

    Topics(CommandContext context) {
      super(context);
    }

    @Override
    public Integer call() {
      out.table(
          "topics",
          session().act(bus.find(session()), "topics", Report.EMPTY).reports("topics"),
          "TOPIC,MESSAGES,SIZE,SCHEDULED,GROUPS",
          row ->
              List.of(
                  row.text("topic"),
                  row.number("messages"),
                  UnitFormat.bytes(row.number("bytes")),
                  row.number("scheduled"),
                  row.reports("groups").stream()
                      .map(Topics::group)
                      .collect(Collectors.joining(", "))));
      return Main.DONE;
    }

    private static String group(Report group) {
      String subscribers = UnitFormat.count(group.number("subscribers"), "subscriber");
      return group.text("group") + " (lag " + group.number("lag") + ", " + subscribers + ")";
    }
  }

  @Command(name = "peek", description = "Print messages without consuming them.")
  static final class Peek extends CliCommand {
    @Mixin private final Bus bus = new Bus();

    @Parameters(paramLabel = "TOPIC", description = "The name of the topic.")
    private String topic;

    @Option(names = "--from", paramLabel = "SEQUENCE", description = "Default: the newest ones.")
    private Optional<Long> from = Optional.empty();

    @Option(
        names = "--limit",
        paramLabel = "COUNT",
        description = "For each partition; default 10.")
    private int limit = 10;

    Peek(CommandContext context) {
      super(context);
    }

    @Override
    public Integer call() {
      Report arguments = Report.of("topic", topic).with("from", from).with("limit", limit);
      Report page = session().act(bus.find(session()), "peek", arguments);
      out.table(
          "entries",
          page.reports("messages").stream().map(Peek::row).toList(),
          "PARTITION,SEQUENCE,KEY,PAYLOAD",
          row ->
              List.of(
                  row.number("partition"),
                  row.number("sequence"),
                  row.text("key"),
                  CommandOutput.shown(row, "payload")
                      + (row.has("reason") ? "  (dead: " + row.text("reason") + ")" : "")));
      if (page.flag("more")) {
        out.say("The other messages are too large to show them at once; see --from.");
      }
      return Main.DONE;
    }

    private static Report row(Report message) {
      return Report.of("partition", message.number("partition"))
          .with("sequence", message.number("sequence"))
          .with("key", message.text("key"))
          .with(CommandOutput.data("payload", message.bytes("payload")))
          .with("reason", Optional.of(message.text("reason")).filter(any -> message.has("reason")));
    }
  }

  @Command(name = "rewind", description = "Move a group to a time, even while it has subscribers.")
  static final class Rewind extends CliCommand.Planned {
    @Mixin private final Bus bus = new Bus();

    @Parameters(index = "0", paramLabel = "TOPIC", description = "The name of the topic.")
    private String topic;

    @Parameters(index = "1", paramLabel = "GROUP", description = "The name of the group.")
    private String group;

    @Parameters(
        index = "2",
        paramLabel = "TIME",
        description = "An age such as 2h, or a time such as 2026-03-01T09:30Z. 0s skips all.")
    private String time;

    Rewind(CommandContext context) {
      super(context);
    }

    @Override
    public Integer call() {
      long sinceMillis = sinceMillis();
      ReportedComponent part = bus.find(session());
      Report plan = session().act(part, "rewind", arguments(sinceMillis));
      if (confirm(
          "Move group "
              + group
              + " of "
              + topic
              + ". It receives "
              + UnitFormat.count(plan.number("repeated"), "message")
              + " again, and skips "
              + plan.number("skipped")
              + ".")) {
        session().act(part, "rewind", arguments(sinceMillis).with("execute", true));
        out.say("Done.");
      }
      return Main.DONE;
    }

    private Report arguments(long sinceMillis) {
      long ageMillis = session().nowMillis() - sinceMillis;
      if (ageMillis < 0) {
        throw new IllegalArgumentException("TIME must not be in the future, was " + time);
      }
      return Report.of("topic", topic).with("group", group).with("ageMillis", ageMillis);
    }

    private long sinceMillis() {
      try {
        return time.contains("T")
            ? OffsetDateTime.parse(time).toInstant().toEpochMilli()
            : session().nowMillis() - new UnitFormat.Time().convert(time).toMillis();
      } catch (DateTimeParseException | CommandLine.TypeConversionException e) {
        throw new IllegalArgumentException(
            "TIME must be like 2h, or like 2026-03-01T09:30Z with a zone, was " + Text.quote(time),
            e);
      }
    }
  }

  @Command(name = "discard", description = "Mark dead letters as done, without delivering them.")
  static final class Discard extends CliCommand.Planned {
    @Mixin private final Bus bus = new Bus();

    @Parameters(paramLabel = "TOPIC", description = "The dead-letter topic.")
    private String topic;

    @Option(names = "--limit", paramLabel = "COUNT", description = "The oldest ones; default all.")
    private long limit = Long.MAX_VALUE;

    Discard(CommandContext context) {
      super(context);
    }

    @Override
    public Integer call() {
      ReportedComponent part = bus.find(session());
      long count = discard(part, limit, false);
      if (count == 0) {
        out.say(topic + " has no waiting dead letters.");
      } else if (confirm("Discard " + UnitFormat.count(count, "letter") + " of " + topic + ".")) {
        out.say("Done: " + UnitFormat.count(discard(part, count, true), "letter") + ".");
      }
      return Main.DONE;
    }

    private long discard(ReportedComponent part, long most, boolean execute) {
      Report arguments = Report.of("topic", topic).with("limit", most).with("execute", execute);
      return session().act(part, "discard", arguments).number("letters");
    }
  }

  @Command(name = "resend", description = "Return dead letters to the groups that failed.")
  static final class Resend extends CliCommand.Planned {
    @Mixin private final Bus bus = new Bus();

    @Parameters(paramLabel = "TOPIC", description = "The dead-letter topic.")
    private String topic;

    Resend(CommandContext context) {
      super(context);
    }

    @Override
    public Integer call() {
      ReportedComponent part = bus.find(session());
      Report plan = resend(part, false);
      List<Report> targets = plan.reports("targets");
      if (targets.isEmpty()) {
        out.say(topic + " has no dead letters that have not been sent again.");
      } else if (confirm(
          "Publish " + text(targets) + " again. Only the groups that failed receive them.")) {
        out.say("Done: " + text(resend(part, true).reports("targets")) + ".");
      }
      return Main.DONE;
    }

    private Report resend(ReportedComponent part, boolean execute) {
      Report arguments = Report.of("topic", topic).with("execute", execute);
      var sent = session().begin(part, "resend", arguments, RESEND_TIMEOUT);
      while (!session().awaitFor(sent, Duration.ofSeconds(5))) {
        out.progress(execute ? "publishing" : "counting");
      }
      return session().await(sent);
    }

    private static String text(List<Report> targets) {
      return targets.stream()
          .map(each ->
              UnitFormat.count(each.number("letters"), "letter") + " to " + each.text("topic"))
          .collect(Collectors.joining(", "));
    }
  }
}
