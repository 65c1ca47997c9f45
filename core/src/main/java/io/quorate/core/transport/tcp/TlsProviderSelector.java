package io.quorate.core.transport.tcp;

import io.netty.handler.ssl.OpenSsl;
import io.netty.handler.ssl.SslProvider;
import io.quorate.core.argument.Text;
import java.security.PublicKey;
import java.security.cert.X509Certificate;
import java.security.interfaces.ECPublicKey;
import java.util.stream.Stream;
import javax.net.ssl.SSLException;

/** Selects the native TLS of {@code netty-tcnative} where it can be used, or else the JDK's. */
final class TlsProviderSelector {
  static final String PROPERTY = "quorate.tls.provider";

  private static final int MAX_CURVE_BITS = 384;

  private final boolean allowsNative;

  /**
   * Reads the system property, which then holds for all renewals of a node's certificate.
   *
   * @throws IllegalArgumentException if the property has an unknown value
   */
  TlsProviderSelector() {
    String wanted = System.getProperty(PROPERTY, "auto");
    if (!wanted.equals("auto") && !wanted.equals("jdk")) {
      throw new IllegalArgumentException(
          PROPERTY + " must be auto or jdk, was " + Text.quote(wanted));
    }
    this.allowsNative = wanted.equals("auto");
  }

  /** The provider for a node with these files. */
  SslProvider select(TlsFiles files) {
    // An authority with an unusual key probably gives such keys to the peers.
    boolean hasUsualKeys =
        Stream.concat(files.chain().stream(), files.authorities().stream())
            .map(X509Certificate::getPublicKey)
            .allMatch(TlsProviderSelector::isUsual);
    return allowsNative && hasUsualKeys && hasLibrary(files)
        ? SslProvider.OPENSSL
        : SslProvider.JDK;
  }

  /** The native library cannot sign or verify a handshake with other keys, such as Ed25519. */
  private static boolean isUsual(PublicKey key) {
    return key instanceof ECPublicKey curve
        ? curve.getParams().getCurve().getField().getFieldSize() <= MAX_CURVE_BITS
        : key.getAlgorithm().equals("RSA");
  }

  private static boolean hasLibrary(TlsFiles files) {
    try {
      if (!OpenSsl.isAvailable() || !SslProvider.isTlsv13Supported(SslProvider.OPENSSL)) {
        return false;
      }
      NativeHandshakeCheck.run(files);
      return true;
    } catch (LinkageError | SSLException e) {
      NettyLoops.log.warn(
          "native TLS is off: use the version of netty-tcnative that Netty's BOM names", e);
      return false;
    }
  }
}
