package io.quorate.consensus.cluster;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.admin.Admin;
import io.quorate.core.admin.Report;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

/**
 * The members of a cluster, divided by whether they have opened one component.
 *
 * @param opened includes nodes of {@code e35e56a9} and earlier, which make no reports
 * @param anyReady true if the component is ready on some other node
 */
record Openers(List<NodeId> opened, List<NodeId> unopened, List<NodeId> silent, boolean anyReady) {
  private static final Duration PATIENCE = Duration.ofSeconds(3);

  /** Asks {@code members} about the component with {@code title}, which is {@code KIND/NAME}. */
  static CompletableFuture<Openers> of(
      Environment environment, Collection<NodeId> members, String title) {
    return Admin.of(environment)
        .gather(PATIENCE)
        .thenApply(all -> of(all.reports("nodes"), environment.self(), members, title));
  }

  private static Openers of(
      List<Report> nodes, NodeId self, Collection<NodeId> members, String title) {
    List<NodeId> opened = new ArrayList<>();
    List<NodeId> unopened = new ArrayList<>();
    List<NodeId> silent = new ArrayList<>(members);
    boolean anyReady = false;
    for (Report node : nodes) {
      NodeId id = NodeId.of(node.text("node"));
      if (!node.text("state").equals("silent") && silent.remove(id)) {
        Optional<Report> part = partOf(node, title);
        boolean has =
            part.isPresent()
                || node.text("state").equals("older")
                || partOf(node, "cluster/cluster")
                    .orElse(Report.EMPTY)
                    .texts("opened")
                    .contains(title);
        (has ? opened : unopened).add(id);
        anyReady |= !id.equals(self) && part.filter(report -> report.flag("ready")).isPresent();
      }
    }
    return new Openers(opened, unopened, silent, anyReady);
  }

  private static Optional<Report> partOf(Report node, String title) {
    return node.reports("components").stream()
        .filter(part -> title.equals(part.text("kind") + "/" + part.text("name")))
        .findFirst();
  }

  /** Returns whether the report of {@code node} says that the component lacks its data. */
  static boolean isUnready(Report node, String title) {
    return node.texts("unready").contains(title)
        || partOf(node, title).filter(part -> part.has("ready") && !part.flag("ready")).isPresent();
  }

  /** The members that are not known to have opened the component. */
  List<NodeId> missing() {
    return Stream.concat(unopened.stream(), silent.stream()).toList();
  }
}
