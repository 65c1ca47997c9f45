package io.quorate.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.core.codec.Codec;
import io.quorate.replication.eventual.EventualStore;
import io.quorate.replication.quorum.KeyValue;
import io.quorate.replication.quorum.QuorumStore;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Archives of earlier releases have no definitions of their stores. */
@Tag("slow")
class UndefinedStoreRestoreTest {
  @TempDir private Path directory;

  private static List<KeyValue<Long, Long>> stores(Cluster cluster) {
    return List.of(
        QuorumStore.open(cluster, "q", Codec.LONG, Codec.LONG),
        EventualStore.open(cluster, "e", Codec.LONG, Codec.LONG));
  }

  private static void removeDefinitions(Path file) throws IOException {
    var reader = new ArchiveFormat.Reader(new ByteArrayInputStream(Files.readAllBytes(file)));
    try (OutputStream out = Files.newOutputStream(file)) {
      var writer = new ArchiveFormat.Writer(out, reader.header());
      for (var title = reader.nextSection(); title.isPresent(); title = reader.nextSection()) {
        byte[] section = new ChunkStream(reader::nextChunk).readAllBytes();
        if (!title.get().endsWith(ArchiveFormat.DEFINITION)) {
          writer.beginSection(title.get());
          writer.chunk(section);
          writer.endSection(reader.items());
        }
      }
      writer.end(reader.trailer().orElseThrow());
    }
  }

  @Test
  void a_restore_guesses_no_options_and_names_the_stores_to_open() throws IOException {
    Path archive = directory.resolve("archive");
    List<KeyValue<Long, Long>> written = new ArrayList<>();
    try (Simulated source = new Simulated(1, 3, cluster -> written.addAll(stores(cluster)))) {
      written.forEach(store -> source.await(store.put(1L, 7L)));
      source.quorate("backup " + archive).text();
    }
    removeDefinitions(archive);

    List<Cluster> nodes = new ArrayList<>();
    try (Simulated target = new Simulated(2, 3, nodes::add)) {
      String restore = "restore " + archive + " --from-cluster quorate --replace --execute";
      assertThat(target.quorate(restore).text(Main.FAILED))
          .contains(
              "has not opened eventual/e", "quorum/q", "let the application open these stores");

      List<List<KeyValue<Long, Long>>> opened =
          nodes.stream().map(UndefinedStoreRestoreTest::stores).toList();
      nodes.forEach(node -> target.await(node.ready()));
      target.quorate(restore).text();
      assertThat(opened.get(2))
          .allSatisfy(store -> assertThat(target.await(store.get(1L)).value()).contains(7L));
    }
  }
}
