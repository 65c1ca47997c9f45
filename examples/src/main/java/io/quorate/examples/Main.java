package io.quorate.examples;

import io.quorate.examples.breaker.BreakerProgram;
import io.quorate.examples.cli.JarVersionProvider;
import io.quorate.examples.embeddings.EmbeddingsProgram;
import io.quorate.examples.gateway.GatewayProgram;
import io.quorate.examples.jobs.JobsProgram;
import io.quorate.examples.node.NodeProgram;
import io.quorate.examples.partition.PartitionProgram;
import io.quorate.examples.pipeline.PipelineProgram;
import io.quorate.examples.platform.PlatformProgram;
import io.quorate.examples.recommender.RecommenderProgram;
import io.quorate.examples.reload.ReloadProgram;
import io.quorate.examples.ring.RingProgram;
import io.quorate.examples.serving.ServingProgram;
import io.quorate.examples.training.TrainingProgram;
import java.util.Set;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.Command;

/** Lists and runs the programs of this jar. */
@Command(
    name = "examples",
    description = "Example programs for Quorate.",
    mixinStandardHelpOptions = true,
    versionProvider = JarVersionProvider.class,
    subcommands = {
      PlatformProgram.class,
      GatewayProgram.class,
      NodeProgram.class,
      TrainingProgram.class,
      PipelineProgram.class,
      EmbeddingsProgram.class,
      ServingProgram.class,
      ReloadProgram.class,
      JobsProgram.class,
      RecommenderProgram.class,
      PartitionProgram.class,
      RingProgram.class,
      BreakerProgram.class
    })
public final class Main implements Runnable {
  private static final String LOG_LEVEL = "org.slf4j.simpleLogger.defaultLogLevel";

  @CommandLine.Spec private CommandLine.Model.CommandSpec spec;

  /** Runs the program named first, {@code platform} if none is; exits with 2 on bad arguments. */
  public static void main(String[] args) {
    String[] whole = withProgram(args);
    if (!whole[0].equals("node") && System.getProperty(LOG_LEVEL) == null) {
      // The others break their nodes themselves, and say so: a warning of each would drown it.
      System.setProperty(LOG_LEVEL, "error");
    }
    // Higher rates and larger data pay for the optimizing compiler.
    if (whole[0].equals("platform")
        && Stream.of(whole).noneMatch(x -> x.startsWith("--rate") || x.startsWith("--data"))) {
      QuickJvmLauncher.run(whole).ifPresent(System::exit);
    }
    System.exit(commandLine().execute(whole));
  }

  /** The arguments, with {@code platform} in front if they name no program and ask for no help. */
  static String[] withProgram(String[] args) {
    boolean named = args.length > 0 && !args[0].startsWith("-");
    boolean help = args.length > 0 && Set.of("-h", "--help", "-V", "--version").contains(args[0]);
    if (named || help) {
      return args;
    }
    String[] whole = new String[args.length + 1];
    whole[0] = "platform";
    System.arraycopy(args, 0, whole, 1, args.length);
    return whole;
  }

  /** The programs, with bad arguments answered by one line and exit code 2. */
  public static CommandLine commandLine() {
    return new CommandLine(new Main())
        .setParameterExceptionHandler(
            (e, arguments) -> {
              e.getCommandLine().getErr().println(e.getMessage().replace('\n', ' '));
              return CommandLine.ExitCode.USAGE;
            });
  }

  @Override
  public void run() {
    spec.commandLine().usage(spec.commandLine().getOut());
  }
}
