package io.quorate.examples.readme.settings;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.election.DistributedLock;
import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;

/** A cluster of one node, on which a snippet must do one piece of work or count one visit. */
public abstract class Locks extends OneNodeCluster {
  private final AtomicInteger actions = new AtomicInteger();

  protected final DistributedLock lock = cluster.coordination().lock("invoices");

  /** Waits for the cluster. */
  protected Locks() {
    cluster.ready().join();
  }

  protected void writeInvoices(long fencingToken) {
    assertThat(fencingToken).isPositive();
    actions.incrementAndGet();
  }

  protected void train() {
    actions.incrementAndGet();
  }

  protected CompletableFuture<Void> trainAsync() {
    train();
    return CompletableFuture.completedFuture(null);
  }

  @Override
  public void after() throws IOException {
    long visits = cluster.coordination().counter("visits").get().join();
    super.after();
    assertThat(actions.get() + visits).isEqualTo(1);
  }
}
