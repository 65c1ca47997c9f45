package io.quorate.core.transport.tcp;

import io.quorate.core.codec.ByteWriter;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.Arrays;
import java.util.Base64;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Reads unencrypted private keys in PEM: PKCS#8, PKCS#1 for RSA, and SEC 1 for EC. */
final class PemKeyReader {
  private static final Pattern KEY =
      Pattern.compile("-----BEGIN (RSA |EC |)PRIVATE KEY-----([A-Za-z0-9+/=\\s]+)-----END");
  private static final int SEQUENCE = 0x30;
  private static final int OCTET_STRING = 0x04;
  private static final byte[] VERSION_0 = {0x02, 0x01, 0x00};

  private PemKeyReader() {}

  /**
   * Reads the key that belongs to {@code certified}.
   *
   * @throws IllegalArgumentException if {@code text} has no such key
   */
  static PrivateKey read(String text, PublicKey certified, Path file) {
    String problem =
        "private key "
            + file
            + " is not an unencrypted "
            + certified.getAlgorithm()
            + " key in PEM, or does not belong to the certificate; convert other formats with"
            + " \"openssl pkcs8 -topk8 -nocrypt\"";
    Matcher key = KEY.matcher(text);
    if (!key.find()) {
      throw new IllegalArgumentException(problem);
    }
    try {
      byte[] bytes = Base64.getMimeDecoder().decode(key.group(2));
      return KeyFactory.getInstance(certified.getAlgorithm())
          .generatePrivate(
              new PKCS8EncodedKeySpec(key.group(1).isEmpty() ? bytes : wrap(bytes, certified)));
    } catch (GeneralSecurityException | IllegalArgumentException e) {
      throw new IllegalArgumentException(problem, e);
    }
  }

  /**
   * PKCS#8 holds the older formats unchanged, after the algorithm that the public key names too.
   */
  private static byte[] wrap(byte[] key, PublicKey certified) {
    byte[] info = certified.getEncoded();
    int from = contentOf(info, 0);
    int length = 0;
    int content = contentOf(info, from);
    for (int i = content == from + 2 ? from + 1 : from + 2; i < content; i++) {
      length = length << 8 | info[i] & 0xff;
    }
    byte[] algorithm = Arrays.copyOfRange(info, from, content + length);
    return element(
        SEQUENCE,
        new ByteWriter()
            .bytes(VERSION_0)
            .bytes(algorithm)
            .bytes(element(OCTET_STRING, key))
            .toByteArray());
  }

  /** The offset of the content of the DER element at {@code offset}. */
  private static int contentOf(byte[] der, int offset) {
    return offset + 2 + (der[offset + 1] < 0 ? der[offset + 1] & 0x7f : 0);
  }

  private static byte[] element(int tag, byte[] content) {
    ByteWriter out = new ByteWriter().int8(tag);
    if (content.length > 0xff) {
      out.int8(0x82).int8(content.length >>> 8);
    } else if (content.length > 0x7f) {
      out.int8(0x81);
    }
    return out.int8(content.length & 0xff).bytes(content).toByteArray();
  }
}
