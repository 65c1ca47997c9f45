package io.quorate.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.consensus.raft.Applied;
import io.quorate.consensus.raft.Frozen;
import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.RaftOptions;
import io.quorate.consensus.raft.StateMachine;
import io.quorate.core.codec.Codec;
import io.quorate.core.process.Jvm;
import io.quorate.core.process.StablePorts;
import java.io.IOException;
import java.io.InputStream;
import java.lang.reflect.Constructor;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs the manual's state machines in separate processes, whose hash orders differ. */
@Tag("slow")
class VerifyExamplesTest {
  private static final Path ROOT = Path.of("../../..");

  /** Each class, and the format of its commands. */
  private static final Map<String, String> MACHINES =
      Map.of(
          "Stock",
          "add item%d 1",
          "Stock2",
          "price item%d 1",
          "io.quorate.examples.gateway.UsageLedger",
          "user%d",
          Unequal.class.getName(),
          "any%d");

  @TempDir Path directory;
  private final List<Process> processes = new ArrayList<>();

  /** The control: equal states give other bytes in each process. */
  static final class Unequal implements StateMachine<String, Long> {
    @Override
    public Long apply(Applied at, String command) {
      return 0L;
    }

    @Override
    public Frozen freeze() {
      return out -> out.write(Codec.LONG.encode(ProcessHandle.current().pid()));
    }

    @Override
    public void restore(InputStream in) throws IOException {
      in.readAllBytes();
    }
  }

  /** A node with one group for each machine. It ends with its standard input. */
  static final class Node {
    public static void main(String[] arguments) throws Exception {
      try (Cluster cluster =
          Cluster.open(
              ClusterOptions.of(arguments[0], arguments[1])
                  .withDirectory(Path.of(arguments[2]))
                  .withRaft(RaftOptions.defaults().withOperationTimeout(Duration.ofMinutes(1))))) {
        Map<String, RaftNode<String, Long, ?>> groups = new TreeMap<>();
        for (String type : MACHINES.keySet()) {
          groups.put(
              type,
              cluster.raft().group(groupOf(type)).open(create(type), Codec.STRING, Codec.LONG));
          cluster.follow(groups.get(type));
        }
        cluster.ready().join();
        groups.forEach((type, group) -> {
          for (int i = 0; i < 12; i++) {
            group.submit(MACHINES.get(type).formatted(i)).join();
          }
        });
        System.out.println("written");
        System.in.readAllBytes();
      }
    }

    @SuppressWarnings("unchecked") // All machines have these types.
    private static StateMachine<String, Long> create(String type) throws Exception {
      Constructor<?> constructor = Class.forName(type).getDeclaredConstructor();
      constructor.setAccessible(true);
      return (StateMachine<String, Long>) constructor.newInstance();
    }
  }

  private static String groupOf(String type) {
    return type.replaceAll(".*[.$]", "").toLowerCase(Locale.ROOT);
  }

  @AfterEach
  void stop() {
    processes.forEach(process -> process.destroyForcibly().onExit().join());
  }

  @Test
  void equal_replicas_pass_verify() throws Exception {
    compileMachines();
    int[] ports = StablePorts.free(2);
    String members = "a=127.0.0.1:" + ports[0] + ",b=127.0.0.1:" + ports[1];
    for (String name : List.of("a", "b")) {
      processes.add(
          Jvm.quick()
              .withClasses(directory)
              .process(Node.class, name, members, directory.resolve(name).toString())
              .redirectError(directory.resolve(name + ".log").toFile())
              .start());
    }
    for (Process node : processes) {
      assertThat(node.inputReader().readLine()).isEqualTo("written");
    }

    Process verify =
        Jvm.quick()
            .process(Main.class, "--node", "127.0.0.1:" + ports[0], "verify")
            .redirectErrorStream(true)
            .start();
    processes.add(verify);
    String table = new String(verify.getInputStream().readAllBytes(), StandardCharsets.UTF_8);

    assertThat(table).containsPattern("unequal .*DIFFERENT");
    for (String group : List.of("stock", "stock2", "usageledger")) {
      assertThat(table).containsPattern(group + " .*equal");
    }
  }

  private void compileMachines() throws IOException {
    List<String> arguments =
        new ArrayList<>(
            List.of(
                "-proc:none",
                "-d",
                directory.toString(),
                "-cp",
                System.getProperty("java.class.path")));
    arguments.add(
        ROOT.resolve("examples/src/main/java/io/quorate/examples/gateway/UsageLedger.java")
            .toString());
    Matcher programs =
        Pattern.compile("```java([^`]*public class (Stock2?) [^`]*)```")
            .matcher(Files.readString(ROOT.resolve("examples/manual/build/raft.md")));
    while (programs.find()) {
      arguments.add(
          Files.writeString(directory.resolve(programs.group(2) + ".java"), programs.group(1))
              .toString());
    }
    assertThat(
            ToolProvider.getSystemJavaCompiler()
                .run(null, null, null, arguments.toArray(String[]::new)))
        .isZero();
  }
}
