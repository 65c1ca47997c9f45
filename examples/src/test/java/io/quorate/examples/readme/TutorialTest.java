package io.quorate.examples.readme;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.process.Jvm;
import io.quorate.examples.Ports;
import io.quorate.examples.readme.Readme.Block;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Follows the tutorial from its own text, on free ports of the loopback address. */
@Tag("campaign")
class TutorialTest {
  private static final String PAGE = "examples/manual/start/tutorial.md";
  private static final String JAR = "$QUORATE/examples/target/examples.jar";
  private static final Pattern PORT = Pattern.compile(":([78]10\\d)\\b");

  private final int[] free = Ports.free(6);
  private final Map<String, Integer> ports = new TreeMap<>();

  @TempDir private Path directory;

  @Test
  @Timeout(value = 5, unit = TimeUnit.MINUTES)
  void every_step_prints_what_the_tutorial_says() throws Exception {
    Block program =
        Readme.read(Readme.ROOT.resolve(PAGE)).blocks().stream()
            .filter(block -> block.language().equals("java"))
            .findFirst()
            .orElseThrow();
    Files.writeString(directory.resolve("Shop.java"), program.text());

    OperatingPages.run(PAGE, directory, this::adapt);

    assertThat(Files.readString(directory.resolve("n2.log"))).contains("received mug");
  }

  /** Uses the JDK and the class path of this test, since the jar is built after the tests. */
  private String adapt(String commands) {
    Path tools = Path.of(System.getProperty("java.home"), "bin");
    String adapted =
        PORT.matcher(commands)
            .replaceAll(found -> ":" + freePortFor(found.group(1)))
            .replace("export CLASSPATH", "export PATH=\"" + tools + ":$PATH\" CLASSPATH")
            .replace("-Xmx256m", "-Xmx256m " + String.join(" ", Jvm.QUICK));
    return adapted.replace(JAR, System.getProperty("java.class.path"));
  }

  private int freePortFor(String shown) {
    return ports.computeIfAbsent(shown, port -> free[ports.size()]);
  }
}
