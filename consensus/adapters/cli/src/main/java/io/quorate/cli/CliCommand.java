package io.quorate.cli;

import java.util.concurrent.Callable;
import picocli.CommandLine.Option;

/** A command, whose result is the exit code. */
abstract class CliCommand implements Callable<Integer> {
  final CommandOutput out;
  private final CommandContext context;

  CliCommand(CommandContext context) {
    this.context = context;
    this.out = context.out();
  }

  final CommandHost host() {
    return context.host();
  }

  final ClusterSession session() {
    return context.session();
  }

  /** A command that prints its plan, and changes something only with {@code --execute}. */
  abstract static class Planned extends CliCommand {
    @Option(names = "--execute", description = "Carry out the plan; without this, only print it.")
    private boolean execute;

    Planned(CommandContext context) {
      super(context);
    }

    /** Prints the plan; returns whether to carry it out. */
    final boolean confirm(String plan) {
      out.say(plan);
      out.field("executed", execute);
      if (execute) {
        out.beginChange();
      } else {
        out.say("Nothing was changed. Add --execute to carry this out.");
      }
      return execute;
    }
  }
}
