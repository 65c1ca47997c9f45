package io.quorate.examples.systems;

import io.quorate.examples.cli.TemporaryDirectory;
import io.quorate.examples.digits.DigitsProgram;
import io.quorate.examples.recommender.Visits;
import io.quorate.examples.tabular.TableException;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/**
 * Runs the recommendation service on real systems, or on this library only.
 *
 * <p>Without Redis, each region computes its own recommendations. Without Kafka, all regions keep
 * their current model. Without Cassandra, they recommend from memory or by popularity, and store
 * nothing.
 */
@Command(
    name = "systems",
    description = "Recommends from two regions while one part after the other is killed.",
    subcommands = DigitsProgram.class,
    mixinStandardHelpOptions = true)
public final class SystemsProgram implements Callable<Integer> {
  private static final int GENERATED_USERS = 3_000;

  @Spec private CommandSpec spec;

  @Option(names = "--embedded", description = "Without any other system.")
  private boolean embedded;

  @Option(
      names = "--data",
      paramLabel = "FILE",
      description = "A CSV file of visits, user,item, perhaps gzipped.")
  private Path data;

  /** Exits with 0 if every request was answered and no acknowledged visit was lost. */
  public static void main(String[] arguments) {
    System.exit(new CommandLine(new SystemsProgram()).execute(arguments));
  }

  @Override
  public Integer call() throws Exception {
    Visits visits = visits();
    PrintWriter out = spec.commandLine().getOut();
    try (TemporaryDirectory directory = TemporaryDirectory.create("systems");
        BackingSystems systems = systems(directory.path())) {
      return new OutageScenario(systems, visits, out).run() ? 0 : 1;
    }
  }

  private BackingSystems systems(Path directory) throws Exception {
    return embedded ? new EmbeddedSystems(directory) : new ExternalSystems(directory);
  }

  private Visits visits() {
    Visits visits;
    try {
      visits = data == null ? Visits.generate(GENERATED_USERS, 1) : Visits.read(data);
    } catch (TableException e) {
      throw new ParameterException(spec.commandLine(), e.getMessage());
    }
    if (visits.items() > RecommendationModel.MAX_PAGES) {
      throw new ParameterException(
          spec.commandLine(),
          data + ": has " + visits.items() + " pages, at most " + RecommendationModel.MAX_PAGES);
    }
    return visits;
  }
}
