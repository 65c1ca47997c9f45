package io.quorate.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.cluster.Cluster;
import java.io.File;
import java.io.IOException;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Enumeration;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Members that hold embedding tables are restarted without {@code quorate-training}. */
@Tag("slow")
class MissingArtifactTest {
  @Test
  void a_removal_is_refused_and_doctor_names_the_artifact_until_it_is_added() throws Exception {
    List<URL> classPath = new ArrayList<>();
    for (String entry : System.getProperty("java.class.path").split(File.pathSeparator, -1)) {
      classPath.add(Path.of(entry).toUri().toURL());
    }
    try (HidingLoader loader = new HidingLoader(classPath.toArray(URL[]::new))) {
      Class<?> scenario = loader.loadClass(Scenario.class.getName());
      ((Runnable) scenario.getConstructor(AtomicBoolean.class).newInstance(loader.hides)).run();
    }
  }

  /** Loads the library again, and can hide the provider of tables from the nodes that start. */
  private static final class HidingLoader extends URLClassLoader {
    final AtomicBoolean hides = new AtomicBoolean();

    HidingLoader(URL[] classPath) {
      super(classPath, ClassLoader.getPlatformClassLoader());
    }

    @Override
    public Enumeration<URL> getResources(String name) throws IOException {
      List<URL> visible = new ArrayList<>();
      for (URL resource : Collections.list(super.getResources(name))) {
        if (!hides.get() || !name.endsWith(".StoreProvider") || !providesTables(resource)) {
          visible.add(resource);
        }
      }
      return Collections.enumeration(visible);
    }

    private static boolean providesTables(URL services) throws IOException {
      try (var in = services.openStream()) {
        return new String(in.readAllBytes(), StandardCharsets.UTF_8).contains("TableStoreProvider");
      }
    }
  }

  /** Runs in the {@link HidingLoader}. */
  public record Scenario(AtomicBoolean hidesTraining) implements Runnable {
    @Override
    public void run() {
      RankerJob job = new RankerJob();
      AtomicReference<Consumer<Cluster>> application = new AtomicReference<>(job::open);
      try (Simulated cluster = new Simulated(1, 4, node -> application.get().accept(node))) {
        job.train(cluster);
        float[] trained = job.served(cluster);
        job.clear();

        application.set(node -> {});
        hidesTraining.set(true);
        restart(cluster, 4);
        assertThat(cluster.quorate("doctor").text(Main.NO))
            .contains("The artifact quorate-training is missing on n1, n2, n3, n4")
            .doesNotContain("drop tables/ranker");
        assertThat(cluster.quorate("remove n4 --execute").text(Main.FAILED))
            .contains("quorate-training is missing");

        hidesTraining.set(false);
        restart(cluster, 4);
        assertThat(cluster.quorate("doctor").text()).contains("No problems");
        cluster.quorate("remove n4 --execute").text();
        cluster.node(4).kill();

        application.set(job::open);
        restart(cluster, 3);
        assertThat(job.served(cluster)).containsExactly(trained);
      }
    }

    private static void restart(Simulated cluster, int nodes) {
      IntStream.rangeClosed(1, nodes).mapToObj(cluster::node).forEach(node -> node.kill());
      IntStream.rangeClosed(1, nodes).mapToObj(cluster::node).forEach(node -> node.restart());
      cluster.run(90);
    }
  }
}
