package io.quorate.core.membership;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.transport.Address;
import java.util.Map;
import org.junit.jupiter.api.Test;

class MembershipOptionsTest {
  @Test
  void metadata_with_half_a_surrogate_pair_is_refused() {
    MembershipOptions options = MembershipOptions.of("shop", new Address("127.0.0.1", 7_000));
    assertThatThrownBy(() -> options.withMetadata(Map.of("owner", "\ud83d")))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("metadata owner");
  }
}
