package io.quorate.serve;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/** Checks the text of the recipe. {@code .ci/kubernetes} applies it to an API server. */
class KubernetesRecipeTest {
  private static String file(String name) throws IOException {
    return Files.readString(Path.of(name));
  }

  @Test
  void replicas_are_spread_over_machines_and_request_their_storage() throws IOException {
    String manifest = file("kubernetes.yaml");

    assertThat(manifest.substring(manifest.indexOf("kind: Deployment")))
        .contains("topologySpreadConstraints:", "kubernetes.io/hostname", "ephemeral-storage:");
  }

  @Test
  void every_probe_has_a_timeout() throws IOException {
    Pattern probe = Pattern.compile("(?m)^( +)\\w+Probe:\\R(\\1 .*\\R)+");

    assertThat(probe.matcher(file("kubernetes.yaml")).results().map(MatchResult::group))
        .hasSize(4)
        .allMatch(settings -> settings.contains("timeoutSeconds:"));
  }

  @Test
  void the_image_and_the_page_provide_the_command_line() throws IOException {
    assertThat(file("Dockerfile")).contains("quorate-cli.jar", "/usr/local/bin/quorate");
    assertThat(file("../../../examples/manual/integrations/onnx-server.md"))
        .contains("consensus/adapters/cli -am package", "alias quorate=");
  }
}
