package io.quorate.examples.regions;

import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Times {@code quorate backup}, {@code restore} and {@code publish} against a node in another
 * region. Each time is that of the whole command, including the start of its JVM and its checks.
 */
final class CommandLineTransfers {
  private static final int BYTES = 200_000_000;
  private static final double GOAL = 0.5;

  private CommandLineTransfers() {}

  /** Takes the path of {@code quorate-cli.jar}. */
  public static void main(String... arguments) {
    Rig.run(() -> measure(new Operator(arguments[0], Origin.ADDRESS)));
  }

  private static void measure(Operator operator) throws Exception {
    double plainSeconds = PlainTcp.seconds(BYTES);
    String archive = Rig.file("archive").toString();
    RemoteProcess origin = Origin.start("saved");
    origin.call("fill " + BYTES);
    Rig.judgeRate("backup", operator.seconds("backup", archive), plainSeconds, GOAL);
    origin.kill();

    origin = Origin.start("restored");
    double restoreSeconds = operator.seconds("restore", archive, "--execute");
    Rig.judgeRate("restore", restoreSeconds, plainSeconds, GOAL);
    String lastKey = "key-" + (BYTES / Origin.VALUE_BYTES - 1);
    if (Integer.parseInt(origin.call("get " + lastKey)) != Origin.VALUE_BYTES) {
      throw new IllegalStateException("the restored store lacks " + lastKey);
    }

    Path model = Files.write(Rig.file("model.bin"), Origin.randomBytes(BYTES));
    double publishSeconds =
        operator.seconds("publish", Origin.MODEL, "one", model.toString(), "--execute");
    Rig.judgeRate("publish", publishSeconds, plainSeconds, GOAL);
  }
}
