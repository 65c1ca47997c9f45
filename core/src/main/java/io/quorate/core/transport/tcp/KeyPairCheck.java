package io.quorate.core.transport.tcp;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.PrivateKey;
import java.security.Signature;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.security.spec.InvalidKeySpecException;
import java.security.spec.PKCS8EncodedKeySpec;
import java.time.Instant;
import java.util.Base64;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Checks that a certificate and a private key belong together. Neither Java nor Netty does, and
 * each handshake would fail. The two differ for a moment while files are replaced one after the
 * other.
 */
final class KeyPairCheck {
  private static final Pattern KEY =
      Pattern.compile("-----BEGIN PRIVATE KEY-----([^-]+)-----END PRIVATE KEY-----");
  private static final String SERVER = "1.3.6.1.5.5.7.3.1";
  private static final String CLIENT = "1.3.6.1.5.5.7.3.2";
  private static final String ANY = "2.5.29.37.0";

  /** Index in the key usage. */
  private static final int DIGITAL_SIGNATURE = 0;

  private KeyPairCheck() {}

  /**
   * Signs data and verifies the signature. Keys that cannot be read here are left to Netty, which
   * reports the problem.
   *
   * @throws IllegalArgumentException if the two do not belong together, or the certificate does not
   *     allow handshakes
   */
  static void check(Path certificates, Path privateKey) throws IOException {
    try {
      X509Certificate certificate = first(certificates);
      requireSignatures(certificate, certificates);
      warnOfUsage(certificate, certificates);
      warnOfDates(certificate, certificates);
      String algorithm = certificate.getPublicKey().getAlgorithm();
      Matcher key = KEY.matcher(Files.readString(privateKey, StandardCharsets.ISO_8859_1));
      // Netty reports key files with other contents.
      if (key.find() && !isMatch(certificate, algorithm, key.group(1))) {
        throw new IllegalArgumentException(
            "private key "
                + privateKey
                + " does not belong to the certificate "
                + certificates
                + "; the first certificate of the file must be this node's own");
      }
    } catch (GeneralSecurityException e) {
      NettyLoops.log.debug("certificate and key not compared file={}", certificates, e);
    }
  }

  /** Explains how to convert {@code privateKey} if its format is not supported; else empty. */
  static String adviceFor(Path privateKey) {
    try {
      String text = Files.readString(privateKey, StandardCharsets.ISO_8859_1);
      if (KEY.matcher(text).find()) {
        return " (supported are RSA and EC keys, and certificates in PEM)";
      }
      return text.contains("PRIVATE KEY-----")
          ? ", the key must be in PKCS#8 and unencrypted: convert it with"
              + " \"openssl pkcs8 -topk8 -nocrypt\""
          : "";
    } catch (IOException e) {
      NettyLoops.log.debug("private key not read file={}", privateKey, e);
      return "";
    }
  }

  /** The end of the validity of the first certificate in the file. */
  static Instant expiry(Path certificates) throws IOException {
    try {
      return first(certificates).getNotAfter().toInstant();
    } catch (GeneralSecurityException e) {
      throw new IOException(e.getMessage(), e);
    }
  }

  private static X509Certificate first(Path certificates)
      throws IOException, GeneralSecurityException {
    try (InputStream in = Files.newInputStream(certificates)) {
      return (X509Certificate) CertificateFactory.getInstance("X.509").generateCertificate(in);
    }
  }

  private static boolean isMatch(X509Certificate certificate, String algorithm, String base64)
      throws GeneralSecurityException {
    PrivateKey key;
    try {
      byte[] encoded = Base64.getMimeDecoder().decode(base64);
      key = KeyFactory.getInstance(algorithm).generatePrivate(new PKCS8EncodedKeySpec(encoded));
    } catch (InvalidKeySpecException e) {
      // The key is for another algorithm than the certificate's.
      return false;
    }
    Signature signature = Signature.getInstance(signatureOf(algorithm));
    byte[] text = "quorate".getBytes(StandardCharsets.US_ASCII);
    signature.initSign(key);
    signature.update(text);
    byte[] signed = signature.sign();
    signature.initVerify(certificate.getPublicKey());
    signature.update(text);
    return signature.verify(signed);
  }

  private static String signatureOf(String algorithm) {
    return switch (algorithm) {
      case "EC" -> "SHA256withECDSA";
      case "RSA" -> "SHA256withRSA";
      case "DSA" -> "SHA256withDSA";
      default -> algorithm;
    };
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

  /** Peers only answer "certificate_unknown". The file may be renewed while the node runs. */
  private static void warnOfDates(X509Certificate certificate, Path file) {
    try {
      certificate.checkValidity();
    } catch (CertificateException e) {
      NettyLoops.log.warn(
          "certificate is not valid now, renew it or check the clock file={} from={} until={}",
          file,
          certificate.getNotBefore().toInstant(),
          certificate.getNotAfter().toInstant());
    }
  }

  /** Such a certificate works in one direction only. */
  private static void warnOfUsage(X509Certificate certificate, Path file)
      throws GeneralSecurityException {
    List<String> usage = certificate.getExtendedKeyUsage();
    if (usage != null
        && !usage.contains(ANY)
        && !(usage.contains(SERVER) && usage.contains(CLIENT))) {
      NettyLoops.log.warn(
          "certificate must allow both server and client use, since every node is both file={}"
              + " usage={}",
          file,
          usage);
    }
  }
}
