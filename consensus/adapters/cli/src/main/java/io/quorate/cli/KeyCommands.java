package io.quorate.cli;

import io.quorate.core.admin.Report;
import io.quorate.core.argument.Text;
import io.quorate.core.status.ReportedComponent;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The commands that read and correct a store. */
final class KeyCommands {
  static final List<String> KINDS =
      List.of("store", "view", "sharded", "quorum", "eventual", "merging");

  private KeyCommands() {}

  /** The store, and the form of the arguments. */
  static final class Target {
    @Parameters(index = "0", paramLabel = "STORE", description = "NAME, or KIND/NAME.")
    private String store;

    @Option(names = "--hex", description = "Arguments that begin with 0x are hexadecimal bytes.")
    private boolean hex;

    ReportedComponent find(ClusterSession session) {
      return session.survey().find("store", KINDS, store);
    }

    Report argument(String name, String text) {
      if (hex && text.startsWith("0x")) {
        if (!text.matches("0x(\\p{XDigit}{2})*+")) {
          throw new IllegalArgumentException(
              name + " must have pairs of hexadecimal digits, was " + Text.quote(text));
        }
        return Report.of(name, HexFormat.of().parseHex(text.substring(2)));
      } else if (text.indexOf('\uFFFD') >= 0) {
        throw new IllegalArgumentException(
            name
                + " has characters that this locale cannot read; set LC_ALL=C.UTF-8, or use --hex");
      }
      return Report.of(name, text.getBytes(StandardCharsets.UTF_8));
    }
  }

  private static String present(Report found) {
    return found.has("value") ? Text.quote(CommandOutput.shown(found.bytes("value"))) : "no value";
  }

  @Command(name = "get", description = "Print the value of a key.")
  static final class Get extends CliCommand {
    @Mixin private final Target target = new Target();

    @Parameters(index = "1", paramLabel = "KEY", description = "Text, or a number.")
    private String key;

    Get(CommandContext context) {
      super(context);
    }

    @Override
    public Integer call() {
      Report found = session().act(target.find(session()), "get", target.argument("key", key));
      if (!found.has("value")) {
        out.error("key " + Text.quote(key) + " has no value");
        return Main.NO;
      }
      Report item = CommandOutput.data("value", found.bytes("value"));
      out.field("item", item);
      out.value(CommandOutput.shown(item, "value"));
      return Main.DONE;
    }
  }

  @Command(name = "scan", description = "List keys and values.")
  static final class Scan extends CliCommand {
    @Mixin private final Target target = new Target();

    @Parameters(index = "1", arity = "0..1", paramLabel = "PREFIX", description = "Of the keys.")
    private String prefix = "";

    @Option(names = "--limit", paramLabel = "COUNT", description = "Default: 100.")
    private int limit = 100;

    Scan(CommandContext context) {
      super(context);
    }

    @Override
    public Integer call() {
      Report arguments = target.argument("prefix", prefix).with("limit", limit);
      Report page = session().act(target.find(session()), "scan", arguments);
      out.table(
          "items",
          page.reports("items").stream()
              .map(item ->
                  CommandOutput.data("key", item.bytes("key"))
                      .with(CommandOutput.data("value", item.bytes("value"))))
              .toList(),
          "KEY,VALUE",
          row -> List.of(CommandOutput.shown(row, "key"), CommandOutput.shown(row, "value")));
      out.field("more", page.flag("more"));
      if (page.flag("more")) {
        out.say("There are more. Raise --limit, or give a longer prefix.");
      }
      return Main.DONE;
    }
  }

  @Command(name = "put", description = "Write the value of a key.")
  static final class Put extends CliCommand.Planned {
    @Mixin private final Target target = new Target();

    @Parameters(index = "1", paramLabel = "KEY", description = "Text, or a number.")
    private String key;

    @Parameters(index = "2", paramLabel = "VALUE", description = "The store's codec checks it.")
    private String value;

    Put(CommandContext context) {
      super(context);
    }

    @Override
    public Integer call() {
      ReportedComponent store = target.find(session());
      Report arguments = target.argument("key", key).with(target.argument("value", value));
      session().act(store, "check", arguments);
      if (confirm(
          "Set "
              + Text.quote(key)
              + " in "
              + store.name()
              + " to "
              + Text.quote(value)
              + ", without expiry. It has "
              + present(session().act(store, "get", arguments))
              + ".")) {
        session().act(store, "put", arguments);
        out.say("Done.");
      }
      return Main.DONE;
    }
  }

  @Command(name = "delete", description = "Delete a key.")
  static final class Delete extends CliCommand.Planned {
    @Mixin private final Target target = new Target();

    @Parameters(index = "1", paramLabel = "KEY", description = "Text, or a number.")
    private String key;

    Delete(CommandContext context) {
      super(context);
    }

    @Override
    public Integer call() {
      ReportedComponent store = target.find(session());
      Report arguments = target.argument("key", key);
      String now = present(session().act(store, "get", arguments));
      if (confirm("Delete " + Text.quote(key) + " in " + store.name() + ". It has " + now + ".")) {
        session().act(store, "delete", arguments);
        out.say("Done.");
      }
      return Main.DONE;
    }
  }
}
