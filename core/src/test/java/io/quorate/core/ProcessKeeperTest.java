package io.quorate.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.process.Jvm;
import java.io.IOException;
import org.junit.jupiter.api.Test;

class ProcessKeeperTest {
  /** A process that opens a node. */
  static final class Program {
    public static void main(String... args) throws InterruptedException {
      Environment first = Environment.real(EnvironmentOptions.of(NodeId.of("a"), "keeper"));
      Environment second = Environment.real(EnvironmentOptions.of(NodeId.of("b"), "keeper"));
      if (args[0].equals("fail")) {
        throw new IllegalStateException("no configuration");
      }
      Thread main = Thread.currentThread();
      Thread closing =
          new Thread(() -> {
            try {
              main.join();
              first.close();
              second.close();
              System.out.println("closed after main has returned");
            } catch (InterruptedException e) {
              throw new AssertionError(e);
            }
          });
      closing.setDaemon(true);
      closing.start();
    }
  }

  @Test
  void a_process_whose_main_method_fails_ends() throws Exception {
    Process process = start("fail");

    String output = new String(process.getInputStream().readAllBytes());

    assertThat(process.waitFor()).isEqualTo(1);
    assertThat(output).contains("no configuration");
  }

  @Test
  void a_process_whose_main_method_returns_ends_with_its_nodes() throws Exception {
    Process process = start("return");

    String output = new String(process.getInputStream().readAllBytes());

    assertThat(output).contains("closed after main has returned");
    assertThat(process.waitFor()).isZero();
  }

  private static Process start(String argument) throws IOException {
    return Jvm.quick().process(Program.class, argument).redirectErrorStream(true).start();
  }
}
