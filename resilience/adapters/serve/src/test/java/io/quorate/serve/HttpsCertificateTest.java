package io.quorate.serve;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.inference.InferenceOptions;
import io.quorate.inference.InferenceServer;
import io.quorate.resilience.Timer;
import io.quorate.resilience.serving.ModelServer;
import io.quorate.resilience.serving.ServingOptions;
import io.quorate.resilience.serving.Tensors;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.Executor;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.TrustManagerFactory;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class HttpsCertificateTest {
  @TempDir private Path folder;
  private final Queue<Runnable> reloads = new ArrayDeque<>();
  private final Timer timer =
      new Timer() {
        @Override
        public Runnable schedule(long delayNanos, Runnable task) {
          reloads.add(task);
          return () -> reloads.remove(task);
        }

        @Override
        public Executor executor() {
          return Runnable::run;
        }
      };

  /** Issues a certificate for each name, and returns a client that trusts all of them. */
  private SSLContext issue(String... names) throws Exception {
    KeyStore trusted = KeyStore.getInstance("PKCS12");
    trusted.load(null, null);
    for (String name : names) {
      String command =
          "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 1"
              + " -subj /CN=NAME -keyout NAME.key -out NAME.crt";
      ProcessBuilder openssl = new ProcessBuilder(command.replace("NAME", name).split(" "));
      assertThat(openssl.directory(folder.toFile()).start().waitFor()).isZero();
      try (InputStream in = Files.newInputStream(folder.resolve(name + ".crt"))) {
        trusted.setCertificateEntry(
            name, CertificateFactory.getInstance("X.509").generateCertificate(in));
      }
    }
    TrustManagerFactory trust = TrustManagerFactory.getInstance("PKIX");
    trust.init(trusted);
    SSLContext client = SSLContext.getInstance("TLS");
    client.init(null, trust.getTrustManagers(), null);
    return client;
  }

  private Path install(String name, String suffix) throws IOException {
    return Files.write(
        folder.resolve("tls" + suffix), Files.readAllBytes(folder.resolve(name + suffix)));
  }

  private static String nameOf(InferenceServer server, SSLContext client) throws IOException {
    try (SSLSocket socket =
        (SSLSocket)
            client.getSocketFactory().createSocket("127.0.0.1", server.address().getPort())) {
      return socket.getSession().getPeerPrincipal().getName();
    }
  }

  @Test
  void a_renewal_reaches_new_connections_once_its_certificate_and_key_match() throws Exception {
    SSLContext client = issue("first", "renewed");
    try (HttpsCertificate certificate =
            HttpsCertificate.follow(install("first", ".crt"), install("first", ".key"), timer);
        ModelServer<Tensors, Tensors> models =
            ModelServer.open((name, version) -> inputs -> inputs, ServingOptions.memory(1));
        InferenceServer server =
            InferenceServer.open(models, InferenceOptions.port(0).withTls(certificate.context()))) {
      assertThat(nameOf(server, client)).isEqualTo("CN=first");

      install("renewed", ".crt");
      reloads.remove().run();
      assertThat(nameOf(server, client)).isEqualTo("CN=first");

      install("renewed", ".key");
      reloads.remove().run();
      assertThat(nameOf(server, client)).isEqualTo("CN=renewed");

      Files.delete(folder.resolve("tls.crt"));
      reloads.remove().run();
      assertThat(nameOf(server, client)).isEqualTo("CN=renewed");
    }
    reloads.remove().run();
    assertThat(reloads).as("reloads after closing").isEmpty();
  }
}
