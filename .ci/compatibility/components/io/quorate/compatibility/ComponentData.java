package io.quorate.compatibility;

import io.quorate.consensus.coordination.Coordination;
import io.quorate.core.Environment;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * Writes or checks the data of {@link Components} on three nodes: {@code DIRECTORY MODE}. The modes
 * {@code stopped} and {@code killed} write, and then close the nodes or halt amid transfers. The
 * mode {@code check} opens the directory again. The exit code is 1 if data is missing or wrong.
 */
public final class ComponentData {
  private final Path directory;
  private final List<Environment> environments = new ArrayList<>();
  private final List<Components> nodes = new ArrayList<>();

  private ComponentData(Path directory) {
    this.directory = directory;
    Data data = new Data(directory);
    Data.MEMBERS.forEach(id -> environments.add(data.environment(id)));
    Environment later = data.environment(Data.D);
    environments.forEach(environment -> nodes.add(new Components(environment)));
    // This node only joins the list of nodes.
    Coordination.open(Components.raft(later), List.of());
    environments.add(later);
  }

  public static void main(String[] arguments) throws IOException, InterruptedException {
    Version.exitIfMainFails();
    ComponentData data = new ComponentData(Path.of(arguments[0]));
    Components.retry(data.nodes.get(0).shared::ready);
    switch (arguments[1]) {
      case "stopped" -> data.write(false);
      case "killed" -> data.write(true);
      case "check" -> data.check();
      default -> throw new IllegalArgumentException("unknown mode " + arguments[1]);
    }
    Runtime.getRuntime().halt(0);
  }

  private void write(boolean killed) throws InterruptedException {
    Acknowledged acknowledged = new Acknowledged(Data.notes(directory));
    Components first = nodes.get(0);
    StoredCoordination.write(first.shared, acknowledged);
    StoredDocuments.write(nodes);
    StoredTransfers transfers = new StoredTransfers(first.accounts);
    transfers.write(acknowledged);
    StoredMessages.write(nodes);
    if (killed) {
      transfers.leaveOpen(acknowledged);
    } else {
      environments.forEach(Environment::close);
    }
  }

  private void check() throws IOException, InterruptedException {
    List<String[]> notes = Acknowledged.read(Data.notes(directory));
    // Another node than the writer's must find the data too.
    Components second = nodes.get(1);
    StoredDocuments.check(nodes);
    new StoredTransfers(second.accounts).check(notes);
    StoredMessages.check(second.topics);
    StoredCoordination.check(second.shared, notes);
  }
}
