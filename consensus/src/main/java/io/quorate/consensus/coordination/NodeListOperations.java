package io.quorate.consensus.coordination;

import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.admin.Operable;
import io.quorate.core.admin.Report;
import io.quorate.core.argument.Text;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.rights.PeerAuthorizer;
import io.quorate.core.transport.Address;
import io.quorate.core.transport.Transport;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/** The report and the actions of the membership. */
record NodeListOperations(NodeList list, Transport transport, PeerAuthorizer rights)
    implements Operable {
  @Override
  public CompletableFuture<Report> report() {
    return list.report();
  }

  @Override
  public CompletableFuture<Report> act(String action, Report arguments) {
    if (action.equals("introduce")) {
      // A new node whose initial members have left learns the present ones from an operator.
      arguments.texts("members").stream().map(NodeId::of).forEach(rights::configure);
      return CompletableFuture.completedFuture(Report.EMPTY);
    }
    NodeId node = NodeId.of(arguments.text("node"));
    Duration timeout = Duration.ofMillis(arguments.number("millis"));
    if (arguments.has("address")) {
      NodeId joining = NodeId.of(arguments.text("successor"));
      transport.suggestPeer(joining, Address.parse(arguments.text("address")));
    }
    CompletableFuture<Void> changed =
        switch (action) {
          case "add" -> list.add(node, timeout);
          case "remove" -> list.remove(node, timeout);
          case "replace" -> list.replace(node, NodeId.of(arguments.text("successor")), timeout);
          default -> throw new RefusedException("a list has no action " + Text.quote(action));
        };
    return changed
        .thenApply(done -> Report.EMPTY)
        .exceptionallyCompose(failure ->
            FailureInspector.cause(failure) instanceof MissedHandoffException missed
                    && arguments.flag("receipts")
                ? CompletableFuture.completedFuture(Report.of("missed", missed.getMessage()))
                : CompletableFuture.failedFuture(failure));
  }
}
