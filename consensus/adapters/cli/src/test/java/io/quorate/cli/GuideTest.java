package io.quorate.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.quorate.core.process.Jvm;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;

/** Runs the operating guide against processes with TLS, which contain no code for operations. */
@Tag("campaign")
@Timeout(900)
class GuideTest {
  private static final Path GUIDE = Path.of("../../../examples/manual/operate/nodes.md");
  private static final Pattern BLOCK = Pattern.compile("(?s)```sh\n(.*?)```");

  /** The deployment that the guide leaves open; {@code launch NAME} starts one process. */
  private static final String DEPLOYMENT =
      """
      set -euo pipefail
      trap 'kill -9 $(jobs -p) 2>/dev/null || true; wait' EXIT
      new='-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes'
      openssl req -x509 $new -days 99 -subj /CN=ca -keyout ca.key -out ca.crt
      for id in n1 n2 n3 n4 n5 n6 ada web; do
        openssl req $new -subj /CN=$id -addext subjectAltName=DNS:$id -keyout $id.key -out $id.csr
        openssl x509 -req -in $id.csr -CA ca.crt -CAkey ca.key -days 90 -copy_extensions copy \\
          -out $id.crt
      done
      address=(none 127.0.0.1:7401 127.0.0.1:7402 127.0.0.1:7403 127.0.0.1:7404 127.0.0.1:7405
        127.0.0.1:7406)
      start() { for id; do launch $id >> $id.log 2>&1 & echo $! > $id.pid; done; }
      end() { for id in "${@:2}"; do kill $1 $(cat $id.pid); wait $(cat $id.pid) || true; done; }
      stop() { end -TERM "$@"; }
      crash() { end -KILL "$@"; }
      wipe() { for id; do rm -r quorate-data/$id; done; }
      """;

  /** Keeps the logs of the nodes after a failure. */
  @TempDir(cleanup = CleanupMode.ON_SUCCESS)
  private Path directory;

  @Test
  void the_guide_works_with_a_plain_java_service() throws Exception {
    follow(
        """
        launch() {
          exec JAVA io.quorate.cli.Shop $1=${address[${1#n}]} \\
            n1=${address[1]},n2=${address[2]},n3=${address[3]}
        }
        """);
  }

  @Test
  void the_guide_works_with_a_spring_service() throws Exception {
    assumeTrue(getClass().getResource("SpringShop.class") != null, "needs the profile adapters");
    follow(
        """
        launch() {
          members=
          for i in 1 2 3 $(seq 4 ${1#n}); do members+=" --quorate.members.n$i=${address[i]}"; done
          exec JAVA io.quorate.cli.SpringShop --quorate.node=$1 $members \\
            --quorate.initial-members=n1,n2,n3 --quorate.directory=quorate-data/$1 \\
            --quorate.tls.certificates=$PWD/$1.crt --quorate.tls.private-key=$PWD/$1.key \\
            --quorate.tls.authorities=$PWD/ca.crt
        }
        """);
  }

  @Test
  void the_recovery_drill_works_beside_a_cluster_under_load() throws Exception {
    String production =
        """
        launch() {
          exec JAVA -Dquorate.rights=$rights io.quorate.cli.Shop $1 \\
            n1=${address[1]},n2=${address[2]},n3=${address[3]}
        }
        rehearsal() {
          local address=(none "${address[@]:4}") QUORATE_ADDRESS code=0
          export QUORATE_ADDRESS=${address[1]},${address[2]},${address[3]}
          cd rehearsal; "$@" || code=$?; cd ..; return $code
        }
        printf 'members n*\\nclient web write store/prices topic/orders\\n' > rights.conf
        rights=$PWD/rights.conf
        mkdir rehearsal
        cp -p *.crt *.key rehearsal
        """
            + blocksOf(GUIDE).get(0)
            + """
            start n1 n2 n3
            healthy
            until quorate peek orders; do sleep 1; done
            JAVA io.quorate.cli.Customer "${address[@]:1:3}" & customer=$!
            until [ -e loaded ]; do kill -0 $customer; sleep 1; done
            """;
    String drill = String.join("", blocksOf(GUIDE.resolveSibling("backups.md")));

    assertThat(run(production + drill + "touch enough\nwait $customer\n"))
        .contains("would mix two states", "a cluster of their own", "No request failed");
  }

  private static List<String> blocksOf(Path page) throws IOException {
    return BLOCK.matcher(Files.readString(page)).results().map(block -> block.group(1)).toList();
  }

  /** Runs {@code commands}, and returns their output in single spaces. */
  private String run(String commands) throws IOException, InterruptedException {
    Files.writeString(directory.resolve("guide.sh"), script(commands));
    Path log = directory.resolve("guide.log");
    Process shell =
        new ProcessBuilder("bash", "guide.sh")
            .directory(directory.toFile())
            .redirectErrorStream(true)
            .redirectOutput(log.toFile())
            .start();
    try {
      shell.waitFor();
    } finally {
      shell.descendants().forEach(ProcessHandle::destroyForcibly);
      shell.destroyForcibly();
      System.out.println(Files.readString(log));
    }

    assertThat(shell.exitValue()).isZero();
    return Files.readString(log).replaceAll("\\s+", " ");
  }

  private void follow(String launch) throws IOException, InterruptedException {
    assertThat(run(launch + String.join("", blocksOf(GUIDE))))
        .contains(
            "No problems on 5 nodes.",
            "Take lock/billing from",
            "It receives 2 messages again",
            "letters to orders.",
            "quorate recover " + directory.toRealPath().resolve("quorate-data/n1") + " --execute");
    assertThat(Files.readString(directory.resolve("n1.log"))).contains("action operator=ada");
  }

  private static String script(String commands) throws IOException {
    String steps =
        commands
            .replaceAll("(?m)^(.*\\S) +# prints (.*)$", "[ \"\\$($1)\" = '$2' ]")
            .replace("java -jar consensus/adapters/cli/target/quorate-cli.jar", "JAVA MAIN")
            .replace("MAIN", Main.class.getName() + " --silence=10s");
    String java =
        Path.of(System.getProperty("java.home"), "bin", "java")
            + " -Xmx128m "
            + String.join(" ", Jvm.QUICK)
            + " -Dquorate.operators=ada -cp '"
            + System.getProperty("java.class.path")
            + "'";
    String script = (DEPLOYMENT + steps).replace("JAVA", java);
    List<Integer> ports = Running.freePorts(6);
    return Pattern.compile(":740([1-6])\\b")
        .matcher(script)
        .replaceAll(port -> ":" + ports.get(Integer.parseInt(port.group(1)) - 1));
  }
}
