package io.quorate.cli;

import io.quorate.core.IndeterminateException;
import io.quorate.core.future.FailureInspector;
import java.io.PrintWriter;
import java.nio.charset.StandardCharsets;
import java.nio.file.AccessDeniedException;
import java.nio.file.NoSuchFileException;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.ScopeType;

/** Parses the arguments, runs one command, and turns its outcome into an exit code. */
@Command(
    name = "quorate",
    description = "Inspects, repairs and backs up any application that embeds Quorate.",
    usageHelpWidth = 100,
    synopsisSubcommandLabel = "COMMAND",
    abbreviateSynopsis = true,
    sortOptions = false,
    exitCodeListHeading = "%nExit codes:%n",
    exitCodeList = {
      "0:done, or nothing is wrong",
      "1:the answer is no, or problems were found",
      "2:the arguments are wrong",
      "3:failed, and nothing was changed",
      "4:failed, and the change may have taken effect"
    })
public final class Main {
  static final int DONE = 0;
  static final int NO = 1;
  static final int FAILED = 3;
  static final int UNKNOWN = 4;

  @Mixin private final ConnectionOptions connection = new ConnectionOptions();

  @Option(names = "--json", scope = ScopeType.INHERIT, description = "Print one JSON object.")
  private boolean json;

  @Option(
      names = {"-h", "--help"},
      usageHelp = true,
      scope = ScopeType.INHERIT,
      description = "Show this help.")
  private boolean help;

  @Option(names = "--version", versionHelp = true, description = "Show the release.")
  private boolean version;

  private Main() {}

  /** Runs the command line. */
  public static void main(String[] arguments) {
    Map.of("defaultLogLevel", "error", "showThreadName", "false", "showLogName", "false")
        .forEach((name, value) ->
            System.getProperties().putIfAbsent("org.slf4j.simpleLogger." + name, value));
    System.exit(
        run(
            CommandHost.real(options -> options.connect(System.getenv())),
            new PrintWriter(System.out, true, StandardCharsets.UTF_8),
            new PrintWriter(System.err, true, StandardCharsets.UTF_8),
            arguments));
  }

  static int run(CommandHost host, PrintWriter out, PrintWriter err, String... arguments) {
    Main main = new Main();
    CommandOutput terminal = new CommandOutput(out, err, () -> main.json);
    try (CommandContext context = new CommandContext(terminal, host, main.connection)) {
      CommandLine line = new CommandLine(main);
      needed(commands(context), arguments).forEach(line::addSubcommand);
      line.getCommandSpec()
          .version(
              Objects.requireNonNullElse(Main.class.getPackage().getImplementationVersion(), "?"));
      line.getSubcommands()
          .values()
          .forEach(each -> each.getCommandSpec().usageMessage().abbreviateSynopsis(true));
      int code =
          line.setOut(out)
              .setErr(err)
              .setUsageHelpWidth(CommandOutput.WIDTH)
              // A key or a value may begin with @.
              .setExpandAtFiles(false)
              .setParameterExceptionHandler((wrong, all) -> misused(terminal, wrong))
              .setExecutionExceptionHandler((failure, where, parsed) -> failed(terminal, failure))
              .execute(arguments);
      terminal.finish(code);
      return code;
    }
  }

  /** Reading the options of all commands would take longer than most commands do. */
  private static List<Object> needed(List<Object> commands, String... arguments) {
    for (Object command : commands) {
      if (arguments.length > 0
          && command.getClass().getAnnotation(Command.class).name().equals(arguments[0])) {
        return List.of(command);
      }
    }
    return commands;
  }

  private static List<Object> commands(CommandContext context) {
    return List.of(
        new StatusCommand(context),
        new DoctorCommand(context),
        new CanStopCommand(context),
        new CatalogCommands.Show(context),
        new CatalogCommands.Drop(context),
        new KeyCommands.Get(context),
        new KeyCommands.Scan(context),
        new KeyCommands.Put(context),
        new KeyCommands.Delete(context),
        new CoordinationCommands.Locks(context),
        new CoordinationCommands.Release(context),
        new CoordinationCommands.Jobs(context),
        new CoordinationCommands.Limits(context),
        new TopicCommands.Topics(context),
        new TopicCommands.Peek(context),
        new TopicCommands.Rewind(context),
        new TopicCommands.Resend(context),
        new TopicCommands.Discard(context),
        new ModelCommands.Models(context),
        new PublishCommand(context),
        new ModelCommands.Rollback(context),
        new ModelCommands.Delete(context),
        new MemberCommands.Add(context),
        new MemberCommands.Replace(context),
        new MemberCommands.Remove(context),
        new MoveLeaderCommand(context),
        new BackupCommand(context),
        new RestoreCommand(context),
        new VerifyCommand(context),
        new RecoveryCommands.Inspect(context),
        new RecoveryCommands.Recover(context),
        new ForkCommand(context),
        new RecoveryCommands.AcceptLoss(context));
  }

  private static int misused(CommandOutput terminal, CommandLine.ParameterException wrong) {
    String command = wrong.getCommandLine().getCommandSpec().qualifiedName();
    terminal.error(wrong.getMessage() + "; see " + command + " --help");
    return CommandLine.ExitCode.USAGE;
  }

  /** The message of these exceptions is nothing but the path. */
  static String reason(Throwable failure) {
    if (failure instanceof AccessDeniedException denied) {
      return "permission denied: " + denied.getFile();
    }
    return failure instanceof NoSuchFileException missing
        ? "no such file: " + missing.getFile()
        : FailureInspector.reason(failure);
  }

  private static int failed(CommandOutput terminal, Exception failure) {
    Throwable cause = FailureInspector.cause(failure);
    terminal.error(reason(cause));
    if (terminal.hasChanged()) {
      return UNKNOWN;
    } else if (cause instanceof IllegalArgumentException) {
      return CommandLine.ExitCode.USAGE;
    }
    return cause instanceof IndeterminateException && terminal.isChanging() ? UNKNOWN : FAILED;
  }
}
