package io.quorate.replication.cluster;

import io.quorate.core.NodeId;
import io.quorate.core.admin.Operable;
import io.quorate.core.admin.Report;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.SortedSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/**
 * A component that was opened without a cluster, and that the list of a cluster on the same
 * environment may change.
 *
 * @param change as {@link Operable.Movable#use}
 */
public record Moving(Operable component, Function<SortedSet<NodeId>, CompletableFuture<?>> change)
    implements Operable.Movable {
  @Override
  public CompletableFuture<?> use(SortedSet<NodeId> nodes) {
    return change.apply(nodes);
  }

  @Override
  public CompletableFuture<Report> report() {
    return component.report();
  }

  @Override
  public CompletableFuture<Report> act(String action, Report arguments) {
    return component.act(action, arguments);
  }

  @Override
  public CompletableFuture<Long> backup(OutputStream out, Report arguments) {
    return component.backup(out, arguments);
  }

  @Override
  public CompletableFuture<Long> restore(InputStream in) {
    return component.restore(in);
  }
}
