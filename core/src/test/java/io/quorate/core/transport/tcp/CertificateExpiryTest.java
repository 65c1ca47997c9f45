package io.quorate.core.transport.tcp;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.transport.Certificates;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class CertificateExpiryTest {
  @Test
  void any_certificate_of_the_chain_counts_and_an_unrelated_authority_does_not(@TempDir Path folder)
      throws Exception {
    Certificates certificates = new Certificates(folder, "shop");
    TlsFiles valid = TlsFiles.read(certificates.node("a"));
    X509Certificate own = valid.chain().getFirst();
    X509Certificate authority = valid.authorities().getFirst();
    X509Certificate expired = TlsFiles.read(certificates.expired("b")).chain().getFirst();

    assertThat(new TlsFiles(List.of(own, expired), valid.key(), List.of(authority)).expiry())
        .isEqualTo(expired.getNotAfter().toInstant());
    assertThat(new TlsFiles(List.of(own), valid.key(), List.of(expired, authority)).expiry())
        .isEqualTo(authority.getNotAfter().toInstant());
  }
}
