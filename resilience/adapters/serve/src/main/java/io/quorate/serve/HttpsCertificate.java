package io.quorate.serve;

import io.quorate.core.transport.TlsOptions;
import io.quorate.core.transport.tcp.TlsFileReloader;
import io.quorate.core.transport.tcp.TlsFiles;
import io.quorate.resilience.Timer;
import java.io.IOException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.Certificate;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;

/**
 * The certificate of the HTTP and gRPC ports, in the formats that nodes accept. New connections get
 * the last usable files. Thread-safe.
 */
final class HttpsCertificate implements AutoCloseable {
  private static final long RELOAD_NANOS = 10_000_000_000L;

  private final TlsFileReloader<SSLContext> reloader;
  private final Timer timer;
  private volatile boolean closed;

  private HttpsCertificate(TlsOptions files, Timer timer) {
    // Unlike a node, the server never uses files that have a problem: loading them fails.
    this.reloader = new TlsFileReloader<>(files, () -> load(files), context -> "");
    this.timer = timer;
  }

  /**
   * Reads the files now, and whenever they have changed.
   *
   * @throws IllegalArgumentException if no client could connect with these files
   */
  static HttpsCertificate follow(Path certificates, Path key, Timer timer) {
    HttpsCertificate certificate =
        new HttpsCertificate(TlsOptions.of(certificates, key, certificates), timer);
    certificate.scheduleReload();
    return certificate;
  }

  /** A context that asks clients for no certificate. */
  SSLContext context() {
    return new ForwardingSslContext(reloader::current);
  }

  private void scheduleReload() {
    timer.schedule(RELOAD_NANOS, () -> timer.executor().execute(this::reload));
  }

  private void reload() {
    if (!closed) {
      try {
        reloader.reload();
      } finally {
        scheduleReload();
      }
    }
  }

  private static SSLContext load(TlsOptions options) throws IOException, GeneralSecurityException {
    TlsFiles files = TlsFiles.read(options);
    if (!files.problemWithDates().isEmpty()) {
      throw new IllegalArgumentException(options.certificates() + ": " + files.problemWithDates());
    }
    char[] password = "in memory".toCharArray();
    KeyStore store = KeyStore.getInstance("PKCS12");
    store.load(null, null);
    store.setKeyEntry("server", files.key(), password, files.chain().toArray(Certificate[]::new));
    KeyManagerFactory keys = KeyManagerFactory.getInstance("PKIX");
    keys.init(store, password);
    SSLContext context = SSLContext.getInstance("TLS");
    context.init(keys.getKeyManagers(), null, null);
    return context;
  }

  @Override
  public void close() {
    closed = true;
  }
}
