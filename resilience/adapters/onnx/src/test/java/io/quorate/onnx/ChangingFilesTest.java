package io.quorate.onnx;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** Changes the files of a model while it loads, and while it serves. */
@EnabledOnOs({OS.LINUX, OS.MAC})
class ChangingFilesTest {
  private static final int ENTRIES = 65_536;

  @TempDir private Path folder;
  @TempDir private Path temporary;

  private static OnnxProtoBuilder port(String name, int type) {
    OnnxProtoBuilder shape = new OnnxProtoBuilder().message(1, new OnnxProtoBuilder().text(2, "n"));
    OnnxProtoBuilder tensor = new OnnxProtoBuilder().number(1, type).message(2, shape);
    return new OnnxProtoBuilder()
        .text(1, name)
        .message(2, new OnnxProtoBuilder().message(1, tensor));
  }

  /** Writes a model that looks its input up in a table in the file {@code location}. */
  private Path model(String location) throws IOException {
    OnnxProtoBuilder table =
        new OnnxProtoBuilder()
            .number(1, ENTRIES)
            .number(2, 1)
            .text(8, "table")
            .message(13, new OnnxProtoBuilder().text(1, "location").text(2, location))
            .number(14, 1);
    OnnxProtoBuilder graph =
        new OnnxProtoBuilder()
            .message(
                1,
                new OnnxProtoBuilder().text(1, "table").text(1, "x").text(2, "y").text(4, "Gather"))
            .text(2, "lookup")
            .message(5, table)
            .message(11, port("x", 7))
            .message(12, port("y", 1));
    OnnxProtoBuilder opset = new OnnxProtoBuilder().number(2, 13);
    return Files.write(
        folder.resolve("model.onnx"),
        new OnnxProtoBuilder().number(1, 8).message(7, graph).message(8, opset).toByteArray());
  }

  private static byte[] table(float first) {
    return ByteBuffer.allocate(4 * ENTRIES).order(ByteOrder.LITTLE_ENDIAN).putFloat(first).array();
  }

  private void moveIntoPlace(float first) {
    try {
      Path next = Files.write(folder.resolve("next"), table(first));
      Files.move(next, folder.resolve("weights"), StandardCopyOption.ATOMIC_MOVE);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static float answer(OnnxModel model) {
    Tensors first = Tensors.of("x", Tensor.of(new long[] {0}, 1));
    return model.predict(List.of(first)).get(0).get("y").floats()[0];
  }

  @Test
  void overwritten_weights_change_only_a_model_that_was_opened_in_place() throws IOException {
    Path weights = Files.createDirectory(folder.resolve("data")).resolve("weights");
    Files.write(weights, table(1));
    Path file = model("data/weights");
    try (OnnxModel model = OnnxModelOpener.open(file, temporary, () -> {})) {
      try (OnnxModel control = OnnxModel.openInPlace(file)) {
        Files.write(weights, table(2));
        assertThat(answer(control)).isEqualTo(2);
      }
      assertThat(answer(model)).isEqualTo(1);
      Files.write(weights, new byte[0]);
      assertThat(answer(model)).isEqualTo(1);
      assertThat(temporary).isEmptyDirectory();
    }
  }

  @Test
  void a_load_is_repeated_if_a_file_changes_meanwhile() throws IOException {
    moveIntoPlace(1);
    Path file = model("weights");
    AtomicInteger loads = new AtomicInteger();
    Runnable once =
        () -> {
          if (loads.getAndIncrement() == 0) {
            moveIntoPlace(2);
          }
        };
    try (OnnxModel model = OnnxModelOpener.open(file, temporary, once)) {
      assertThat(answer(model)).isEqualTo(2);
    }
    assertThatIllegalArgumentException()
        .isThrownBy(() -> OnnxModelOpener.open(file, temporary, () -> moveIntoPlace(3)))
        .withMessageContaining("keep changing");
  }

  @Test
  void without_a_temporary_folder_the_copy_is_made_beside_the_model() throws IOException {
    moveIntoPlace(1);
    Path absent = temporary.resolve("absent");
    try (OnnxModel model = OnnxModelOpener.open(model("weights"), absent, () -> {})) {
      Files.write(folder.resolve("weights"), table(2));

      assertThat(answer(model)).isEqualTo(1);
      assertThat(folder.toFile().list()).containsOnly("model.onnx", "weights");
    }
  }

  @Test
  void the_copy_of_a_killed_process_is_deleted_and_that_of_a_running_load_stays()
      throws IOException {
    moveIntoPlace(1);
    Path file = model("weights");
    try (PrivateModelCopy running = PrivateModelCopy.of(file, List.of("weights"), temporary)) {
      Path own = running.model().getParent().getParent();
      // The copies of other containers on this machine, whatever their host names and process ids.
      String prefix = own.getFileName().toString().replaceFirst("-[0-9a-f]+-[0-9]+$", "-abc-");
      Path killed = Files.createDirectory(own.resolveSibling(prefix + 1));
      Path loading = Files.createDirectory(own.resolveSibling(prefix + 2));
      Path beginning = Files.createDirectory(own.resolveSibling(prefix + 3));
      Files.write(killed.resolve("lock"), new byte[1]);
      Files.write(loading.resolve("lock"), new byte[1]);
      Files.createFile(beginning.resolve("lock"));

      try (FileChannel lock = FileChannel.open(loading.resolve("lock"), StandardOpenOption.WRITE)) {
        assertThat(lock.tryLock()).isNotNull();
        OnnxModelOpener.open(file, temporary, () -> {}).close();
      }

      assertThat(killed).doesNotExist();
      assertThat(loading).exists();
      assertThat(beginning).exists();
      assertThat(running.model()).exists();
      assertThat(own.resolve("lock")).as("the mark of a held lock").hasSize(1);
    }
  }

  @Test
  void the_copy_of_another_host_stays_until_it_is_old_and_unused() throws IOException {
    moveIntoPlace(1);
    String prefix = ".quorate-weights-other-abc-";
    Path loading = Files.createDirectory(temporary.resolve(prefix + 1));
    Path mapped = Files.createDirectory(temporary.resolve(prefix + 2));
    Path abandoned = Files.createDirectory(temporary.resolve(prefix + 3));
    Files.createFile(mapped.resolve(".nfs0001"));
    assertThat(mapped.toFile().setLastModified(1_000)).isTrue();
    assertThat(abandoned.toFile().setLastModified(1_000)).isTrue();

    OnnxModelOpener.open(model("weights"), temporary, () -> {}).close();

    assertThat(loading).exists();
    assertThat(mapped).exists();
    assertThat(abandoned).doesNotExist();
  }

  @Test
  void leftovers_are_deleted_before_the_check_for_room() throws IOException {
    for (Path parent : List.of(temporary, folder)) {
      Path leftover = Files.createDirectory(parent.resolve(".quorate-weights-other-abc-1"));
      assertThat(leftover.toFile().setLastModified(1_000)).isTrue();
    }

    assertThatIOException()
        .isThrownBy(() -> PrivateModelCopy.placeFor(Long.MAX_VALUE, temporary, folder));

    assertThat(temporary).isEmptyDirectory();
    assertThat(folder).isEmptyDirectory();
  }

  @Test
  void a_lack_of_room_is_refused_with_its_remedies() {
    assertThatIOException()
        .isThrownBy(() -> PrivateModelCopy.placeFor(Long.MAX_VALUE, temporary, folder))
        .withMessageContainingAll("-Djava.io.tmpdir", "openInPlace");
  }

  @Test
  void links_may_lead_to_the_folder_of_the_real_model_and_nowhere_else() throws IOException {
    moveIntoPlace(1);
    Path snapshot = Files.createDirectory(temporary.resolve("snapshot"));
    Path link = Files.createSymbolicLink(snapshot.resolve("model.onnx"), model("weights"));
    Files.createSymbolicLink(snapshot.resolve("weights"), folder.resolve("weights"));
    try (OnnxModel model = OnnxModel.open(link)) {
      assertThat(answer(model)).isEqualTo(1);
    }

    Path outside = Files.write(temporary.resolve("outside"), table(2));
    Files.createSymbolicLink(folder.resolve("escape"), outside);
    for (String location : List.of("escape", folder.relativize(outside).toString())) {
      Path file = model(location);
      assertThatIllegalArgumentException()
          .isThrownBy(() -> OnnxModel.open(file))
          .withMessageContaining("within its folder");
      assertThatIllegalArgumentException().isThrownBy(() -> OnnxModel.openInPlace(file));
    }
  }
}
