package io.quorate.examples.readme.settings;

import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.examples.Ports;

/** The options of a cluster of one real node, which the snippet opens. */
public abstract class Documents extends Profiles {
  protected final ClusterOptions options =
      ClusterOptions.of("a", "a=127.0.0.1:" + Ports.free(1)[0])
          .withDirectory(directory.resolve("a"));
}
