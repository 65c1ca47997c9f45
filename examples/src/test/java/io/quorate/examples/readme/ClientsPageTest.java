package io.quorate.examples.readme;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.transport.TlsOptions;
import java.lang.reflect.Constructor;
import java.lang.reflect.Method;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The client of the page writes to a cluster with the certificates of the page on TLS. */
@Tag("slow")
class ClientsPageTest {
  @TempDir private Path directory;

  @Test
  void the_client_writes_over_tls() throws Exception {
    OperatingPages.run(
        "examples/manual/security/tls.md",
        directory,
        text -> text.replace("n1 n2 n3", "n1 n2 n3 web"));
    Snippet client =
        new Snippet(
            Readme.read(Readme.ROOT.resolve("examples/manual/build/remote-clients.md"))
                .blocks()
                .get(0));
    assertThat(client.compile(directory)).isEmpty();
    TlsOptions tls =
        TlsOptions.of(
            directory.resolve("n1.crt"), directory.resolve("n1.key"), directory.resolve("ca.crt"));
    Path rights = directory.resolve("rights.conf");
    Files.writeString(rights, "members n1 n2 n3\nclient web write store/prices\n");
    Environment node =
        Environment.real(
            EnvironmentOptions.of(NodeId.of("n1"), "quorate")
                .withTls(tls)
                .withRights(rights)
                .withPeers()
                .withDataDirectory(directory.resolve("n1")));
    String address = node.transport().address().toString();
    URL[] classes = {directory.toUri().toURL()};

    try (Cluster cluster = Cluster.open(node, ClusterOptions.of("n1", "n1=" + address));
        URLClassLoader loader = new URLClassLoader(classes, getClass().getClassLoader())) {
      cluster.ready().join();
      Class<?> web = loader.loadClass("Web");
      Constructor<?> constructor = web.getDeclaredConstructor();
      Method main = web.getDeclaredMethod("main", String[].class);
      constructor.setAccessible(true);
      main.setAccessible(true);
      main.invoke(constructor.newInstance(), (Object) new String[] {address, directory.toString()});

      assertThat(
              cluster
                  .store("prices", Codec.STRING, Codec.LONG)
                  .get("mug")
                  .join()
                  .orElseThrow()
                  .value())
          .isEqualTo(250);
    }
  }
}
