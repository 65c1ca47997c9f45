package io.quorate.cli;

import io.quorate.core.RefusedException;
import io.quorate.core.admin.Report;
import io.quorate.core.argument.Text;
import io.quorate.core.status.ReportedComponent;
import java.time.Duration;
import java.time.Instant;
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

/**
 * The commands for replicated topics.
 *
 * <p>{@code resend} returns a letter without a group to all subscribers without one. It skips the
 * replaced values of a compacted topic, and stops at a letter whose group is gone. If it fails or
 * loses its leader, its next run may repeat some letters. On a dead-letter topic, {@code peek
 * --from} also shows letters that no longer wait.
 */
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

  /** Selects waiting dead letters, the oldest first. */
  static final class Letters {
    @Parameters(paramLabel = "TOPIC", description = "The dead-letter topic.")
    private String topic;

    @Option(names = "--id", paramLabel = "ID", split = ",", description = "As peek shows them.")
    private List<String> ids = List.of();

    @Option(names = "--group", paramLabel = "NAME", description = "Only those of this group.")
    private Optional<String> group = Optional.empty();

    @Option(names = "--limit", paramLabel = "COUNT", description = "The oldest ones; default all.")
    private long limit = Long.MAX_VALUE;

    String condition() {
      return group.map(name -> " of group " + name).orElse("");
    }

    Report arguments(long most, boolean execute) {
      return Report.of("topic", topic)
          .with("ids", ids)
          .with("group", group)
          .with("limit", most)
          .with("execute", execute);
    }

    /** Serves 0.4.0 alone, whose members would ignore the selection and take all letters. */
    void requireSelection(Report plan, boolean knowsLimit) {
      boolean selects =
          !ids.isEmpty() || group.isPresent() || (!knowsLimit && limit != Long.MAX_VALUE);
      if (selects && !plan.has("selects")) {
        throw new RefusedException("letters can be selected once all members have run 0.5.0");
      }
    }

    static void list(CommandOutput out, Report plan) {
      if (plan.has("listed")) {
        List<Report> listed = plan.reports("listed");
        out.table("letters", listed, "ID,TIME,GROUP,KEY,CAUSE", row -> cells(row, ""));
        if (plan.number("letters") > listed.size()) {
          out.say("And " + (plan.number("letters") - listed.size()) + " more; see peek --limit.");
        }
      }
    }

    static List<?> cells(Report letter, String payload) {
      return List.of(
          letter.text("id"),
          Instant.ofEpochSecond(letter.number("timeMillis") / 1_000),
          letter.text("group"),
          letter.text("key"),
          payload + letter.text("reason"));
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

    @Option(
        names = "--from",
        paramLabel = "SEQUENCE",
        description = "Default: the newest, or waiting letters.")
    private Optional<Long> from = Optional.empty();

    @Option(
        names = "--limit",
        paramLabel = "COUNT",
        description = "Letters, or messages of each partition; default 10.")
    private int limit = 10;

    Peek(CommandContext context) {
      super(context);
    }

    @Override
    public Integer call() {
      Report arguments = Report.of("topic", topic).with("from", from).with("limit", limit);
      Report page = session().act(bus.find(session()), "peek", arguments);
      if (page.has("waiting")) {
        out.table(
            "entries",
            page.reports("messages").stream().map(Peek::letter).toList(),
            "ID,TIME,GROUP,KEY,PAYLOAD AND CAUSE",
            row -> Letters.cells(row, CommandOutput.shown(row, "payload") + "  dead: "));
      } else {
        printMessages(page);
      }
      if (page.flag("more")) {
        out.say("The other messages are too large to show them at once; see --from.");
      }
      return Main.DONE;
    }

    private void printMessages(Report page) {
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
    }

    private static Report letter(Report message) {
      return row(message)
          .with("id", message.text("id"))
          .with("timeMillis", message.number("timeMillis"))
          .with("group", message.text("group"));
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
    @Mixin private final Letters letters = new Letters();

    Discard(CommandContext context) {
      super(context);
    }

    @Override
    public Integer call() {
      ReportedComponent part = bus.find(session());
      Report plan = discard(part, letters.limit, false);
      letters.requireSelection(plan, true);
      long count = plan.number("letters");
      if (count == 0) {
        out.say(letters.topic + " has no waiting dead letters" + letters.condition() + ".");
        return Main.DONE;
      }
      Letters.list(out, plan);
      if (confirm("Discard " + UnitFormat.count(count, "letter") + " of " + letters.topic + ".")) {
        long done = discard(part, count, true).number("letters");
        out.say("Done: " + UnitFormat.count(done, "letter") + ".");
      }
      return Main.DONE;
    }

    private Report discard(ReportedComponent part, long most, boolean execute) {
      Report arguments = letters.arguments(most, execute);
      return session().await(session().begin(part, "discard", arguments, RESEND_TIMEOUT));
    }
  }

  @Command(name = "resend", description = "Return dead letters to the groups that failed.")
  static final class Resend extends CliCommand.Planned {
    @Mixin private final Bus bus = new Bus();
    @Mixin private final Letters letters = new Letters();

    Resend(CommandContext context) {
      super(context);
    }

    @Override
    public Integer call() {
      ReportedComponent part = bus.find(session());
      Report plan = resend(part, letters.limit, false);
      letters.requireSelection(plan, false);
      List<Report> targets = plan.reports("targets");
      if (targets.isEmpty()) {
        out.say(
            "%s has no dead letters%s that have not been sent again."
                .formatted(letters.topic, letters.condition()));
        return Main.DONE;
      }
      Letters.list(out, plan);
      if (confirm(
          "Publish " + text(targets) + " again. Only the groups that failed receive them.")) {
        long planned = plan.has("letters") ? plan.number("letters") : letters.limit;
        out.say("Done: " + text(resend(part, planned, true).reports("targets")) + ".");
      }
      return Main.DONE;
    }

    private Report resend(ReportedComponent part, long most, boolean execute) {
      var sent = session().begin(part, "resend", letters.arguments(most, execute), RESEND_TIMEOUT);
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
