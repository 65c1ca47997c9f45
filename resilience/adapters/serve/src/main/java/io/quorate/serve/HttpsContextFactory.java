package io.quorate.serve;

import io.quorate.core.transport.TlsOptions;
import io.quorate.core.transport.tcp.TlsFiles;
import java.io.IOException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.Certificate;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;

/** Reads the certificate and the key of the HTTP port, in the formats that nodes accept. */
final class HttpsContextFactory {
  private HttpsContextFactory() {}

  /**
   * Creates a context that asks clients for no certificate.
   *
   * @throws IllegalArgumentException if no client could connect with these files
   */
  static SSLContext context(Path certificates, Path key) {
    try {
      TlsFiles files = TlsFiles.read(TlsOptions.of(certificates, key, certificates));
      if (!files.problemWithDates().isEmpty()) {
        throw new IllegalArgumentException(certificates + ": " + files.problemWithDates());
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
    } catch (IOException | GeneralSecurityException e) {
      throw new IllegalArgumentException(
          "cannot use " + certificates + " and " + key + " for HTTPS: " + e.getMessage(), e);
    }
  }
}
