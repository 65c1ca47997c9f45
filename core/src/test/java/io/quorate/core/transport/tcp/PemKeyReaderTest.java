package io.quorate.core.transport.tcp;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.util.Arrays;
import java.util.Base64;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class PemKeyReaderTest {
  private static final Path FILE = Path.of("tls.key");

  /** {@code header} counts the bytes that PKCS#8 puts before the key of the older format. */
  @ParameterizedTest
  @CsvSource({"RSA, 2048, 26", "EC, 256, 28", "EC, 521, 25"})
  void the_older_formats_give_the_same_key_and_a_cut_file_is_named(
      String algorithm, int bits, int header) throws GeneralSecurityException {
    KeyPairGenerator generator = KeyPairGenerator.getInstance(algorithm);
    generator.initialize(bits);
    KeyPair pair = generator.generateKeyPair();
    byte[] whole = pair.getPrivate().getEncoded();
    String older = pem(algorithm, Arrays.copyOfRange(whole, header, whole.length));
    String cut = pem(algorithm, Arrays.copyOfRange(whole, header, whole.length - 9));

    assertThat(PemKeyReader.read(older, pair.getPublic(), FILE)).isEqualTo(pair.getPrivate());
    assertThatThrownBy(() -> PemKeyReader.read(cut, pair.getPublic(), FILE))
        .hasMessageContaining("private key tls.key");
  }

  private static String pem(String algorithm, byte[] key) {
    String label = algorithm + " PRIVATE KEY-----\r\n";
    return "-----BEGIN "
        + label
        + Base64.getMimeEncoder().encodeToString(key)
        + "\r\n-----END "
        + label;
  }
}
