package io.quorate.examples.torch;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.python.Python;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class TextProgramTest {
  private static final int STEPS = 150;

  @TempDir Path folder;

  /** The property {@code torch.export} names a folder that already has the export. */
  private Path export() throws Exception {
    if (System.getProperty("torch.export") != null) {
      return Path.of(System.getProperty("torch.export"));
    }
    Python.run("../../main/python/transformer.py", folder.resolve("export"));
    return folder.resolve("export");
  }

  private TextProgram.Training alone(TextProgram.Job job, String name) throws Exception {
    try (NodeProcesses nodes = new NodeProcesses(folder.resolve(name))) {
      nodes.start(List.of("a"), job);
      return TextProgram.train(nodes, Integer.MAX_VALUE);
    }
  }

  @Test
  void three_processes_lose_one_reach_the_bits_of_a_single_one_and_serve_the_model()
      throws Exception {
    Python.require("torch");
    String sentence = "a quorum is a majority. ";
    Path text = Files.writeString(folder.resolve("text"), sentence.repeat(200));
    TextProgram.Job job = new TextProgram.Job(Python.environment(), export(), text, STEPS);
    TextProgram.Training disturbed;
    try (NodeProcesses nodes = new NodeProcesses(folder.resolve("three"))) {
      nodes.start(List.of("a", "b", "c"), job);
      disturbed = TextProgram.train(nodes, 10);
      assertThat(nodes.names()).hasSize(2);
      List<String> verdicts = TextProgram.release(nodes);
      assertThat(verdicts.getFirst()).isEqualTo("the trained version has passed the gate");
      assertThat(verdicts.getLast()).startsWith("the untrained version was refused");
      assertThat(TextProgram.write(nodes)).contains(sentence.repeat(4));
    }
    assertThat(disturbed.digests()).hasSize(1).isEqualTo(alone(job, "one").digests());

    TextProgram.Job shorter = new TextProgram.Job(job.torch(), job.export(), text, STEPS - 1);
    assertThat(alone(shorter, "control").digests()).isNotEqualTo(disturbed.digests());
  }
}
