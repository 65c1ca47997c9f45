package io.quorate.examples.embeddings;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.transport.Address;
import io.quorate.replication.data.ExampleIndex;
import io.quorate.replication.data.FileBatches;
import io.quorate.replication.parameters.ParameterStore;
import io.quorate.replication.parameters.RowUsage;
import io.quorate.replication.training.TrainingWorker;
import java.io.BufferedReader;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * The process of one node, which holds a part of the rows and computes gradients. Arguments: its
 * name, its directory, the file of visits, the number of areas, the seed, and the bytes of its heap
 * for rows.
 *
 * <p>Prints its address. Reads the line {@code peer NODE ADDRESS} for each other node, then {@code
 * start}, and {@code usage} from time to time. Ends when its input ends.
 */
final class RowNode {
  private RowNode() {}

  public static void main(String[] args) throws IOException {
    VisitsJob job = new VisitsJob(Integer.parseInt(args[3]), Long.parseLong(args[4]));
    NextAreaModel model = job.model();
    BufferedReader in =
        new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    try (Environment node = VisitsJob.environment(NodeId.of(args[0]), Path.of(args[1]))) {
      System.out.println(node.transport().address());
      for (String[] words = read(in); words[0].equals("peer"); words = read(in)) {
        node.transport().setPeer(NodeId.of(words[1]), Address.parse(words[2]));
      }
      ExampleIndex index =
          ExampleIndex.decode(Files.readAllBytes(Path.of(args[1], VisitsJob.INDEX)));
      FileBatches<Visitor> data = job.batches(node, Path.of(args[2]), index);
      ParameterStore store = job.open(node, model, Long.parseLong(args[5]));
      TrainingWorker.staged(node, job.training(), store.gradients(model), data)
          .parameters(model.parameters())
          .master(VisitsJob.MASTER)
          .open();
      while (in.readLine() != null) {
        RowUsage usage = store.usage();
        System.out.println(usage.rows() + " " + usage.rowBytes() + " " + usage.memoryBytes());
      }
    }
  }

  private static String[] read(BufferedReader in) throws IOException {
    String line = in.readLine();
    if (line == null) {
      throw new EOFException("the process that started this node has exited");
    }
    return line.split(" ");
  }
}
