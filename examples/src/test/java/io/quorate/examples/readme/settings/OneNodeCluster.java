package io.quorate.examples.readme.settings;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import java.io.IOException;

/** A cluster of one real node. */
@SuppressWarnings("this-escape") // The field uses only the superclass, which is complete.
public abstract class OneNodeCluster extends Job {
  protected final Cluster cluster =
      Cluster.open(environment, ClusterOptions.of("n1", "n1=" + environment.transport().address()));

  @Override
  public void after() throws IOException {
    cluster.close();
    super.after();
  }
}
