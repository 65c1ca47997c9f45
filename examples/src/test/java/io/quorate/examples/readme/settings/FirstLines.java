package io.quorate.examples.readme.settings;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.core.codec.Codec;
import io.quorate.examples.cli.TemporaryDirectory;
import io.quorate.examples.readme.Setting;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** A cluster of one real node and a ranking service, for the first lines of the README. */
public abstract class FirstLines extends Setting {
  protected final Cluster cluster;
  private final Path directory;
  private volatile boolean hasRanked;

  protected FirstLines() {
    try {
      directory = Files.createTempDirectory("first-lines");
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    cluster = Cluster.open(ClusterOptions.of("a", "a=127.0.0.1:0").withDirectory(directory));
    cluster.ready().join();
  }

  protected String rank(String user) {
    hasRanked = true;
    return "favourites of " + user;
  }

  @Override
  public void after() throws IOException {
    try {
      assertThat(cluster.store("prices", Codec.STRING, Codec.LONG).get("tea").join()).isPresent();
      assertThat(hasRanked).as("the guard has called the ranker").isTrue();
    } finally {
      cluster.close();
      TemporaryDirectory.delete(directory);
    }
  }
}
