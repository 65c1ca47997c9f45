package io.quorate.inference;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.net.URI;
import java.util.Map;
import org.junit.jupiter.api.Test;

class RemoteModelSecretsTest {
  @Test
  void a_token_with_a_line_break_is_refused_without_being_quoted() {
    assertThatThrownBy(() ->
            RemoteModel.Options.defaults().withHeaders(Map.of("Authorization", "Bearer tea\n")))
        .hasMessageContaining("header Authorization")
        .hasMessageNotContaining("tea");
  }

  @Test
  void the_name_of_a_model_has_no_password() {
    assertThat(RemoteModel.of(URI.create("https://app:tea@gpu-1.invalid"), "ranker"))
        .hasToString("https://gpu-1.invalid/v2/models/ranker");
  }
}
