package io.quorate.examples.readme;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.transport.Endpoint;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Request;
import io.quorate.core.transport.TlsOptions;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs the commands of the page on TLS, and connects two nodes with the resulting files. */
@Tag("campaign")
class TlsPageTest {
  private static final Handler ECHO =
      new Handler() {
        @Override
        public void onRequest(Request request) {
          request.respond(request.payload());
        }
      };

  @TempDir private Path directory;

  @Test
  void nodes_accept_the_certificates_of_the_new_authority() throws Exception {
    OperatingPages.run("examples/manual/security/tls.md", directory, text -> text);

    try (Environment a = Environment.real(options("n1").withPeers());
        Environment b = Environment.real(options("n2").withPeers(a.transport().address()))) {
      a.transport().setPeer(b.self(), b.transport().address());
      a.transport().open("echo", a.eventLoop("echo"), ECHO);
      Endpoint asking = b.transport().open("echo", b.eventLoop("echo"), ECHO);

      byte[] answer = asking.request(a.self(), new byte[] {7}, Duration.ofMinutes(1)).get();

      assertThat(answer).isEqualTo(new byte[] {7});
    }
  }

  private EnvironmentOptions options(String id) {
    Path certificate = directory.resolve(id + ".crt");
    Path key = directory.resolve(id + ".key");
    TlsOptions tls = TlsOptions.of(certificate, key, directory.resolve("ca.crt"));
    return EnvironmentOptions.of(NodeId.of(id), "shop").withTls(tls);
  }
}
