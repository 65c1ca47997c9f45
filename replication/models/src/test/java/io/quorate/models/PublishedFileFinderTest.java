package io.quorate.models;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The files that a published path stands for. */
class PublishedFileFinderTest {
  @TempDir private Path folder;

  /** A field of a protocol buffer with fewer than 128 bytes, all of which are ASCII. */
  private static String field(int number, String content) {
    return Character.toString(8 * number + 2) + Character.toString(content.length()) + content;
  }

  private static String tensor(String location) {
    return field(13, field(1, "location") + field(2, location));
  }

  private Path model(String graph) throws IOException {
    return Files.writeString(
        folder.resolve("ranker.onnx"), field(7, graph), StandardCharsets.US_ASCII);
  }

  @Test
  void a_model_takes_the_weights_of_its_initializers_and_constants_along() throws IOException {
    Path model = model(field(5, tensor("./a.data")) + field(1, field(5, field(5, tensor("b")))));
    Files.writeString(folder.resolve("a.data"), "weights");
    Files.writeString(folder.resolve("b"), "weights");
    Files.writeString(folder.resolve("ranker.onnx.data"), "weights of an earlier export");

    assertThat(PublishedFileFinder.at(model)).containsOnlyKeys("ranker.onnx", "a.data", "b");
  }

  @Test
  void a_model_without_its_weights_is_refused_as_a_file_and_in_a_folder() throws IOException {
    Path model = model(field(5, tensor("a.data")));

    for (Path path : new Path[] {model, folder}) {
      assertThatIllegalArgumentException()
          .isThrownBy(() -> PublishedFileFinder.at(path))
          .withMessageContaining("needs its weights a.data");
    }
  }

  @Test
  void a_model_cannot_publish_a_file_outside_its_folder() throws IOException {
    Files.writeString(folder.resolve("other"), "private");
    Path inner = Files.createDirectory(folder.resolve("inner")).resolve("ranker.onnx");
    Files.move(model(field(5, tensor("../other"))), inner);

    assertThatIllegalArgumentException()
        .isThrownBy(() -> PublishedFileFinder.at(inner))
        .withMessageContaining("needs its weights ../other");
  }

  @Test
  void a_file_that_is_no_model_is_left_to_the_loader() throws IOException {
    Path file = Files.writeString(folder.resolve("ranker.onnx"), "no model");

    assertThat(PublishedFileFinder.at(file)).containsOnlyKeys("ranker.onnx");
  }
}
