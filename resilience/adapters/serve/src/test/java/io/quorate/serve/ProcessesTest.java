package io.quorate.serve;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.scale.Scale;
import io.quorate.python.Python;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** Runs servers and the command line as processes, with ONNX models and NVIDIA's clients. */
@EnabledOnOs(OS.LINUX)
class ProcessesTest {
  @TempDir private Path folder;

  private List<String> run(String script) throws Exception {
    Python.require("onnx", "tritonclient.http", "tritonclient.grpc");
    Path java = Path.of(System.getProperty("java.home"), "bin", "java");
    List<String> lines =
        Python.run(script, java, System.getProperty("java.class.path"), folder, Scale.of(1, 20));
    lines.forEach(System.out::println);
    return lines;
  }

  @Test
  @Tag("slow")
  void grpc_over_tls_answers_only_a_client_that_trusts_the_certificate() throws Exception {
    assertThat(run("grpc_tls.py")).contains("only the trusting client is answered");
  }

  @Test
  @Tag("campaign")
  void replicas_with_one_certificate_join_and_leave_during_a_release() throws Exception {
    assertThat(run("replicas.py"))
        .contains("the shared certificate cannot publish or release", "no request has failed");
  }

  @Test
  @Tag("slow")
  void a_package_of_pytorch_answers_from_a_folder_and_from_the_registry() throws Exception {
    Python.require("torch");
    assertThat(run("packages.py"))
        .contains(
            "a folder of packages answers as eager PyTorch does",
            "the registry opens packages only with --torch");
  }

  @Test
  @Tag("campaign")
  void the_outcomes_of_a_split_outlast_two_rolling_restarts_and_a_crash() throws Exception {
    assertThat(run("results.py")).contains("the counts match the caller's own");
  }

  @Test
  @Tag("campaign")
  void resident_memory_does_not_grow_with_releases() throws Exception {
    assertThat(run("memory.py")).contains("memory is stable");
  }

  @Test
  @Tag("slow")
  void a_server_drains_under_load_with_bad_requests() throws Exception {
    assertThat(run("stops.py")).contains("every stop was orderly");
  }

  @Test
  @Tag("slow")
  void a_server_fetches_only_requested_outputs_and_obeys_and_logs_its_batching() throws Exception {
    assertThat(run("answers.py")).contains("each request got its own answer");
  }

  @Test
  @Tag("slow")
  void a_member_without_models_is_ready_only_with_a_majority_and_logs_its_operators()
      throws Exception {
    assertThat(run("members.py"))
        .contains(
            "actions and reloads are logged, and polls are not",
            "a member is ready only with a majority");
  }

  @Test
  @Tag("slow")
  void a_runtime_that_cannot_unpack_itself_is_explained() throws Exception {
    assertThat(run("unpacking.py")).contains("the error names the folder");
  }
}
