package io.quorate.replication.training;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

/** Named tensors and their files. */
class WeightsTest {
  /** Written by Python's safetensors. */
  private static final byte[] FROM_PYTHON =
      Base64.getDecoder()
          .decode(
              "YAEAAAAAAAB7Il9fbWV0YWRhdGFfXyI6eyJmb3JtYXQiOiJwdCIsIm5vdGUiOiJcInhcIlxuIn0s"
                  + "ImNvdW50Ijp7ImR0eXBlIjoiSTY0Iiwic2hhcGUiOltdLCJkYXRhX29mZnNldHMiOlswLDhdfSwi"
                  + "YS53ZWlnaHQiOnsiZHR5cGUiOiJGMzIiLCJzaGFwZSI6WzIsMl0sImRhdGFfb2Zmc2V0cyI6Wzgs"
                  + "MjRdfSwibm9uZSI6eyJkdHlwZSI6IkYzMiIsInNoYXBlIjpbMCwzXSwiZGF0YV9vZmZzZXRzIjpb"
                  + "MjQsMjRdfSwiYnJhaW4iOnsiZHR5cGUiOiJCRjE2Iiwic2hhcGUiOlsxXSwiZGF0YV9vZmZzZXRz"
                  + "IjpbMjQsMjZdfSwiaMOkbGYiOnsiZHR5cGUiOiJGMTYiLCJzaGFwZSI6WzJdLCJkYXRhX29mZnNl"
                  + "dHMiOlsyNiwzMF19fSAgICAgBwAAAAAAAAAAAMA/AAAAwAAAQEAAAIBAoD8AOADC");

  private static Weights read(byte[] bytes) throws IOException {
    return Weights.read(new ByteArrayInputStream(bytes));
  }

  private static byte[] write(Weights weights) throws IOException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    weights.write(out);
    return out.toByteArray();
  }

  @Test
  void a_file_of_python_is_read_by_name_and_survives_a_copy() throws IOException {
    ParameterLayout wanted =
        ParameterLayout.of("count")
            .and("h\u00e4lf", 2)
            .and("a.weight", 2, 2)
            .and("none", 0, 3)
            .and("brain", 1);

    for (Weights weights : List.of(read(FROM_PYTHON), read(write(read(FROM_PYTHON))))) {
      assertThat(weights.parameters(wanted)).containsExactly(7, 0.5f, -3, 1.5f, -2, 3, 4, 1.25f);
      assertThat(weights.metadata()).isEqualTo(Map.of("format", "pt", "note", "\"x\"\n"));
    }
  }

  @Test
  void a_file_has_the_bytes_of_the_specification() throws IOException {
    byte[] file = write(Weights.of(ParameterLayout.of("w", 1, 1), new float[] {2}));

    assertThat(new String(file, StandardCharsets.ISO_8859_1))
        .isEqualTo(
            "8\0\0\0\0\0\0\0{\"w\":{\"dtype\":\"F32\",\"shape\":[1,1],\"data_offsets\":[0,4]}}\0\0\0@");
  }

  @Test
  void a_missing_tensor_and_another_shape_are_named() throws IOException {
    Weights weights = read(FROM_PYTHON).renamed(name -> name.replace("a.", "0."));

    assertThatThrownBy(() -> weights.tensor("a.weight"))
        .hasMessageContaining("no tensor a.weight")
        .hasMessageContaining("0.weight");
    assertThatThrownBy(() -> weights.parameters(ParameterLayout.of("0.weight", 4)))
        .hasMessageContaining("[4], had [2, 2]");
  }

  @Test
  void a_checkpoint_gives_its_parameters_by_name() {
    try (Fleet fleet = new Fleet(1, Fleet.job(1), 5, 1)) {
      float[] trained = fleet.await(fleet.master(3).open().report()).parameters();
      Weights weights =
          fleet
              .await(TrainingModel.newest(fleet.store))
              .orElseThrow()
              .weights(ParameterLayout.of("weight", 2, 2).and("bias", 1));

      assertThat(weights.tensor("bias")).containsExactly(trained[4]);
      assertThat(weights.metadata()).containsEntry("step", "3");
    }
  }

  @Test
  void damaged_files_are_read_or_refused() {
    for (int length = 0; length < FROM_PYTHON.length; length++) {
      byte[] cut = Arrays.copyOf(FROM_PYTHON, length);
      assertThatThrownBy(() -> read(cut)).isInstanceOf(IOException.class);
    }
    SplittableRandom random = new SplittableRandom(1);
    String symbols = "{}[]\",:\\u0199 ";
    int refused = 0;
    for (int i = 0; i < 10_000; i++) {
      byte[] bytes = FROM_PYTHON.clone();
      bytes[random.nextInt(bytes.length)] =
          (byte)
              (random.nextBoolean()
                  ? random.nextInt()
                  : symbols.charAt(random.nextInt(symbols.length())));
      try {
        read(bytes);
      } catch (IOException e) {
        refused++;
      }
    }
    assertThat(refused).isBetween(5_000, 9_999);
  }

  @Test
  void a_damaged_length_of_the_header_is_refused_without_reading_that_much() throws IOException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    Weights.of(ParameterLayout.of("w", 1_000_000), new float[1_000_000]).write(out);
    byte[] file = out.toByteArray();
    ByteBuffer.wrap(file).order(ByteOrder.LITTLE_ENDIAN).putLong(60_000_000);
    ByteArrayInputStream in = new ByteArrayInputStream(file);

    assertThatThrownBy(() -> Weights.read(in)).hasMessageContaining("header of 60000000 bytes");
    assertThat(in.available()).isGreaterThan(file.length - 10_000);
  }

  @Test
  void a_tied_tensor_is_found_by_its_other_name_even_after_a_renaming() {
    Weights weights =
        Weights.of(ParameterLayout.of("head", 2), new float[] {1, 2})
            .withMetadata(Map.of("embedding", "head", "format", "pt"))
            .renamed(name -> "model." + name);

    assertThat(weights.parameters(ParameterLayout.of("model.embedding", 2))).containsExactly(1, 2);
    assertThat(weights.contains("format")).isFalse();
  }
}
