package io.quorate.core.transport.tcp;

import io.quorate.core.NodeId;
import io.quorate.core.transport.TlsOptions;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.PrivateKey;
import java.security.Signature;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Comparator;
import java.util.Date;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509TrustManager;

/** One reading of a node's certificates, private key and authorities, with the checks of a peer. */
public record TlsFiles(
    List<X509Certificate> chain, PrivateKey key, List<X509Certificate> authorities) {
  private static final Pattern CERTIFICATE =
      Pattern.compile("-----BEGIN [A-Z0-9 ]*CERTIFICATE-----([A-Za-z0-9+/=\\s]+)-----END");

  /** Index in the key usage. */
  private static final int DIGITAL_SIGNATURE = 0;

  /**
   * Reads the files. The certificate and the key differ for a moment while they are replaced one
   * after the other; neither Java nor Netty would notice.
   *
   * @throws IllegalArgumentException if the files allow no handshake at all
   */
  public static TlsFiles read(TlsOptions options) throws IOException, GeneralSecurityException {
    List<X509Certificate> chain = certificates(options.certificates());
    X509Certificate own = chain.get(0);
    requireSignatures(own, options.certificates());
    String text = Files.readString(options.privateKey(), StandardCharsets.ISO_8859_1);
    PrivateKey key = PemKeyReader.read(text, own.getPublicKey(), options.privateKey());
    if (!isMatch(own, key)) {
      throw new IllegalArgumentException(
          "private key "
              + options.privateKey()
              + " does not belong to the certificate "
              + options.certificates()
              + "; the first certificate of the file must be this node's own");
    }
    return new TlsFiles(chain, key, certificates(options.authorities()));
  }

  /** Skips other text, such as a key in the same file. */
  private static List<X509Certificate> certificates(Path file)
      throws IOException, CertificateException {
    CertificateFactory factory = CertificateFactory.getInstance("X.509");
    Matcher block = CERTIFICATE.matcher(Files.readString(file, StandardCharsets.ISO_8859_1));
    List<X509Certificate> all = new ArrayList<>();
    while (block.find()) {
      byte[] encoded = Base64.getMimeDecoder().decode(block.group(1));
      all.add((X509Certificate) factory.generateCertificate(new ByteArrayInputStream(encoded)));
    }
    if (all.isEmpty()) {
      throw new IllegalArgumentException("file " + file + " has no certificate in PEM");
    }
    return all;
  }

  private static boolean isMatch(X509Certificate certificate, PrivateKey key)
      throws GeneralSecurityException {
    Signature signature =
        Signature.getInstance(
            switch (key.getAlgorithm()) {
              case "EC" -> "SHA256withECDSA";
              case "RSA", "RSASSA-PSS" -> "SHA256withRSA";
              case "DSA" -> "SHA256withDSA";
              default -> key.getAlgorithm();
            });
    byte[] text = "quorate".getBytes(StandardCharsets.US_ASCII);
    signature.initSign(key);
    signature.update(text);
    byte[] signed = signature.sign();
    signature.initVerify(certificate.getPublicKey());
    signature.update(text);
    return signature.verify(signed);
  }

  /**
   * Both sides of a TLS 1.3 handshake sign, so a certificate that forbids signatures is useless.
   */
  private static void requireSignatures(X509Certificate certificate, Path file) {
    boolean[] usage = certificate.getKeyUsage();
    if (usage != null && !usage[DIGITAL_SIGNATURE]) {
      throw new IllegalArgumentException(
          "certificate "
              + file
              + " has a key usage without digitalSignature, which every TLS 1.3 handshake needs:"
              + " issue it with digitalSignature");
    }
  }

  /** The reason why the certificate cannot be used today; empty if there is none. */
  public String problemWithDates() {
    try {
      chain.get(0).checkValidity();
      return "";
    } catch (CertificateException e) {
      return "certificate is not valid now, but from "
          + chain.get(0).getNotBefore().toInstant()
          + " until "
          + chain.get(0).getNotAfter().toInstant()
          + "; renew it or check the clock";
    }
  }

  /**
   * The time at which any certificate of the chain, or its authority, expires. Other authorities do
   * not count, since a file may keep a former one during a rotation.
   */
  Instant expiry() {
    Optional<Date> authority =
        authorities.stream()
            .filter(each ->
                each.getSubjectX500Principal().equals(chain.getLast().getIssuerX500Principal()))
            .map(X509Certificate::getNotAfter)
            .max(Comparator.naturalOrder());
    return Stream.concat(chain.stream().map(X509Certificate::getNotAfter), authority.stream())
        .map(Date::toInstant)
        .min(Comparator.naturalOrder())
        .orElseThrow();
  }

  /** The reason why a peer with the same authorities would refuse {@code node}; empty if none. */
  String problemForPeers(String cluster, NodeId node) throws IOException, GeneralSecurityException {
    if (!problemWithDates().isEmpty()) {
      return problemWithDates();
    } else if (!CertificateIdentity.names(chain.get(0), cluster, node)) {
      return "certificate does not name node " + node;
    }
    KeyStore trusted = KeyStore.getInstance(KeyStore.getDefaultType());
    trusted.load(null, null);
    for (X509Certificate authority : authorities) {
      trusted.setCertificateEntry("authority" + trusted.size(), authority);
    }
    TrustManagerFactory factory = TrustManagerFactory.getInstance("PKIX");
    factory.init(trusted);
    X509TrustManager peer = (X509TrustManager) factory.getTrustManagers()[0];
    try {
      peer.checkServerTrusted(chain.toArray(X509Certificate[]::new), "UNKNOWN");
      peer.checkClientTrusted(chain.toArray(X509Certificate[]::new), "UNKNOWN");
      return "";
    } catch (CertificateException e) {
      return "certificate must be trusted by the authorities, for both server and client use: "
          + e.getMessage();
    }
  }
}
