package io.quorate.examples.torch;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Trains a transformer on the bytes of a text in three processes, kills one of them, releases the
 * weights through a gate, and lets another process continue the text. No Python runs.
 */
final class TextProgram {
  private static final int STEPS = 600;

  /** The folders of PyTorch and of the export, the text, and the length of the training. */
  record Job(Path torch, Path export, Path text, int steps) {}

  /**
   * The course of a training.
   *
   * @param losses the loss of each step that a master has reported
   * @param digests the distinct digests of the surviving nodes' parameters
   */
  record Training(List<Double> losses, Set<String> digests) {}

  private TextProgram() {}

  /** The arguments are PyTorch's folder, the export, the text, and a new folder for the nodes. */
  static void main(String[] arguments) throws IOException, InterruptedException {
    Job job = new Job(Path.of(arguments[0]), Path.of(arguments[1]), Path.of(arguments[2]), STEPS);
    ByteText.read(job.text()); // A text that is unfit is refused before any process starts.
    try (NodeProcesses nodes = new NodeProcesses(Path.of(arguments[3]))) {
      Runtime.getRuntime().addShutdownHook(new Thread(nodes::close));
      nodes.start(List.of("a", "b", "c"), job);
      train(nodes, job.steps() / 3);
      release(nodes).forEach(IO::println);
      IO.println("the other node continues a passage: " + write(nodes));
    }
  }

  /** Follows the job to its end. With three workers, kills one from step {@code killAt} on. */
  static Training train(NodeProcesses nodes, int killAt) throws IOException, InterruptedException {
    List<Double> losses = new ArrayList<>();
    Map<String, String> digests = new HashMap<>();
    while (!digests.keySet().containsAll(nodes.names())) {
      NodeProcesses.Line line = nodes.next();
      if (line.kind().equals("started")) {
        IO.println("node " + line.node() + " has loaded " + line.rest());
      } else if (line.kind().equals("trained")) {
        digests.put(line.node(), line.rest());
      } else if (line.kind().equals("step")) {
        String[] words = line.rest().split(" ");
        int step = Integer.parseInt(words[0]);
        losses.add(Double.valueOf(words[2]));
        if (step % 50 == 0) {
          IO.println(
              "step %3d: loss %.3f with %s workers".formatted(step, losses.getLast(), words[1]));
        }
        if (step >= killAt && words[1].equals("3") && nodes.names().size() == 3) {
          String victim = line.node().equals("c") ? "b" : "c";
          nodes.kill(victim);
          IO.println("killed node " + victim + " after step " + step);
        }
      }
    }
    IO.println("trained; the digests of the nodes' parameters are " + digests);
    return new Training(losses, Set.copyOf(digests.values()));
  }

  /** Returns the gate's verdicts on the trained and on the untrained weights. */
  static List<String> release(NodeProcesses nodes) throws IOException, InterruptedException {
    nodes.send(nodes.names().getFirst(), "release");
    return List.of(nodes.next("verdict").rest(), nodes.next("verdict").rest());
  }

  /** Returns a text from the node that has not published the model. */
  static String write(NodeProcesses nodes) throws IOException, InterruptedException {
    nodes.send(nodes.names().getLast(), "write");
    return nodes.next("wrote").rest();
  }
}
