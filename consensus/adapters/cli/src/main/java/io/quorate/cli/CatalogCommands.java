package io.quorate.cli;

import io.quorate.core.RefusedException;
import io.quorate.core.admin.Report;
import io.quorate.core.argument.Text;
import io.quorate.core.catalog.Catalog;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.catalog.Spec;
import io.quorate.core.status.ClusterSurvey;
import io.quorate.core.status.PhraseFormatter;
import io.quorate.core.status.StatusReportCodec;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The commands that list and drop the entries of the catalog. */
final class CatalogCommands {
  private CatalogCommands() {}

  private static String word(Enum<?> constant) {
    return constant.name().toLowerCase(Locale.ROOT);
  }

  private static String names(Collection<?> names) {
    return names.isEmpty() ? "-" : PhraseFormatter.names(names);
  }

  @Command(
      name = "catalog",
      description = "List all stores and jobs, open or not, and the receipts of nodes.")
  static final class Show extends CliCommand {
    Show(CommandContext context) {
      super(context);
    }

    @Override
    public Integer call() {
      ClusterSurvey survey = session().survey();
      Catalog catalog = session().catalog(survey);
      out.table(
          "entries",
          List.copyOf(catalog.entries().entrySet()),
          row -> StatusReportCodec.encodeEntry(row.getKey(), row.getValue()),
          "ENTRY,PHASE,GENERATION,OPEN ON",
          row ->
              List.of(
                  row.getKey(),
                  word(row.getValue().phase()),
                  row.getValue().generation(),
                  names(survey.users(row.getKey()))));
      out.line("");
      out.table(
          "nodes",
          List.copyOf(catalog.members().entrySet()),
          row -> StatusReportCodec.encodeMember(row.getKey(), row.getValue()),
          "NODE,STATE,HANDED OFF,MAY BE LOST",
          row ->
              List.of(
                  row.getKey(),
                  word(row.getValue().state()),
                  row.getValue().handedOff().size(),
                  names(row.getValue().lost().keySet())));
      return Main.DONE;
    }
  }

  @Command(name = "drop", description = "Delete a store, state machine or job on all nodes.")
  static final class Drop extends CliCommand.Planned {
    @Parameters(paramLabel = "ENTRY", description = "KIND/NAME, as quorate catalog lists it.")
    private String name;

    @Option(
        names = "--even-if-open",
        description = "Close the entry on the nodes that still use it.")
    private boolean evenIfOpen;

    @Option(
        names = "--patience",
        paramLabel = "TIME",
        converter = UnitFormat.Time.class,
        description = "The time to wait for the deletion. Default: 10m.")
    private Duration timeout = Duration.ofMinutes(10);

    Drop(CommandContext context) {
      super(context);
    }

    @Override
    public Integer call() {
      ComponentId id = ComponentId.parse(name);
      ClusterSurvey survey = session().survey();
      Catalog catalog = session().catalog(survey);
      Catalog.Entry entry = catalog.entries().get(id);
      if (entry == null) {
        throw new IllegalArgumentException(
            "ENTRY must be one of "
                + names(catalog.entries().keySet())
                + ", was "
                + Text.quote(name));
      }
      if (!survey.users(id).isEmpty() && !evenIfOpen) {
        throw new RefusedException(
            id
                + " is open on "
                + names(survey.users(id))
                + "; close it there, or add --even-if-open");
      }
      describe(entry.spec(), survey);
      if (confirm("Delete " + id + " and all its data. This cannot be undone.")) {
        Report arguments =
            Report.of("entry", name)
                .with("evenIfOpen", evenIfOpen)
                .with("millis", timeout.toMillis());
        session()
            .await(
                session()
                    .begin(
                        ClusterSession.catalogHolder(survey),
                        "drop",
                        arguments,
                        timeout.plus(ClusterSession.TIMEOUT)));
        out.say("Done.");
      }
      return Main.DONE;
    }

    private void describe(Spec spec, ClusterSurvey survey) {
      if (spec.data() == Spec.Data.LOCAL) {
        out.say(
            spec.directories().isEmpty()
                ? "Its directories are unknown. Delete them on each node before you use the name"
                    + " again."
                : "Its directories are " + names(spec.directories()) + ".");
      }
      if (!survey.unreachable().isEmpty()) {
        out.say(
            "The name stays in use until these nodes return or are removed: "
                + names(survey.unreachable())
                + ".");
      }
    }
  }
}
