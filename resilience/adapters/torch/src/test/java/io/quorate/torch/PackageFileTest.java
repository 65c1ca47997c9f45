package io.quorate.torch;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.quorate.resilience.serving.Signature;
import io.quorate.resilience.serving.Tensor;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;
import java.util.zip.ZipOutputStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class PackageFileTest {
  /** A manifest of format 1, which every later release must read. */
  private static final String GOLDEN =
      """
      format=1
      pytorch=2.10.0
      device=cpu
      machine=x86_64
      instructions=avx avx2
      kind=serving
      independentRows=True
      zeroPadding=False
      workingBytes=0
      inputs=1
      input.0.name=gr\\u00f6\\u00dfe
      input.0.type=INT64
      input.0.shape=rows length 3
      minRows=1
      maxRows=8
      minLength=1
      maxLength=9
      weights=0
      outputs=1
      output.0.name=output
      output.0.type=BF16
      output.0.shape=rows
      guards=1
      guard.0.name=the index {} is outside gather
      guard.0.knowsRow=True
      """;

  @TempDir Path folder;

  private Path withManifest(String manifest) throws IOException {
    Path file = folder.resolve("manifest.pt2");
    try (ZipOutputStream out = new ZipOutputStream(Files.newOutputStream(file))) {
      out.putNextEntry(new ZipEntry("model/quorate/manifest.properties"));
      out.write(manifest.getBytes(StandardCharsets.ISO_8859_1));
    }
    return file;
  }

  /** A copy of the ranker, with a changed manifest. */
  private Path ranker(String name, UnaryOperator<String> change) throws Exception {
    Path file = folder.resolve(name);
    try (ZipFile zip = new ZipFile(Exports.file("ranker").toFile());
        ZipOutputStream out = new ZipOutputStream(Files.newOutputStream(file))) {
      for (ZipEntry entry : Collections.list(zip.entries())) {
        byte[] bytes = zip.getInputStream(entry).readAllBytes();
        if (entry.getName().endsWith("manifest.properties")) {
          bytes =
              change
                  .apply(new String(bytes, StandardCharsets.US_ASCII))
                  .getBytes(StandardCharsets.US_ASCII);
        }
        out.putNextEntry(new ZipEntry(entry.getName()));
        out.write(bytes);
      }
    }
    return file;
  }

  private static void assertRefused(String message, Path... packages) throws Exception {
    Torch torch = Exports.torch();
    assertThatIllegalArgumentException()
        .isThrownBy(() -> ExportedModel.open(torch, List.of(packages)))
        .withMessageContainingAll(packages[0].toString(), message);
  }

  @Test
  void the_signature_of_format_1_is_read_without_any_code() throws Exception {
    Signature signature = ExportedModel.signatureOf(withManifest(GOLDEN));
    assertThat(signature.inputs())
        .containsExactly(new Signature.Port("größe", Tensor.Type.INT64, List.of(-1L, -1L, 3L)));
    assertThat(signature.outputs())
        .containsExactly(new Signature.Port("output", Tensor.Type.BF16, List.of(-1L)));
  }

  @Test
  void a_damaged_manifest_is_read_or_refused_with_its_file() throws Exception {
    Random random = new Random(1);
    int refused = 0;
    for (int round = 0; round < 1_000; round++) {
      StringBuilder text = new StringBuilder(GOLDEN);
      int at = random.nextInt(text.length());
      List<String> inserts = List.of("", "\n", "-", "=", "\\u", "99999999", "99999999999", " x");
      text.replace(at, at + random.nextInt(3), inserts.get(random.nextInt(inserts.size())));
      Path file = withManifest(text.toString());
      Throwable failure = catchThrowable(() -> ExportedModel.signatureOf(file));
      if (failure != null) {
        refused++;
        assertThat(failure)
            .isInstanceOf(IllegalArgumentException.class)
            .hasMessageContaining(file.toString());
      }
    }
    assertThat(refused).isBetween(300, 999);
  }

  @Test
  void other_files_are_refused_with_the_cause() throws Exception {
    assertRefused("is no complete .pt2 package", Files.writeString(folder.resolve("a.pt2"), "x"));
    assertRefused(
        "written by a newer release", withManifest(GOLDEN.replace("format=1", "format=2")));
    assertRefused("was a gradient program", withManifest(GOLDEN.replace("serving", "gradient")));
    Path plain = folder.resolve("plain.pt2");
    try (ZipOutputStream out = new ZipOutputStream(Files.newOutputStream(plain))) {
      out.putNextEntry(new ZipEntry("model/archive_format"));
    }
    assertRefused("export the network with quorate_torch", plain);
  }

  @Test
  void a_damaged_weight_is_refused() throws Exception {
    byte[] bytes = Files.readAllBytes(Exports.file("ranker"));
    bytes[new String(bytes, StandardCharsets.ISO_8859_1).indexOf("quorate/weights/0") + 40] ^= 1;
    assertRefused("weights/0 has a wrong checksum", Files.write(folder.resolve("b.pt2"), bytes));
  }

  @Test
  void a_package_for_another_machine_is_refused_with_the_difference() throws Exception {
    assertRefused(
        "needs a GPU of the architecture sm10",
        ranker("old.pt2", text -> text.replaceAll("device=.*", "device=sm10")));
    assertRefused(
        "needs the instructions [avx9000]",
        ranker("new.pt2", text -> text.replace("instructions=", "instructions=avx9000 ")));
  }

  @Test
  void the_package_that_fits_is_chosen_among_those_of_one_signature() throws Exception {
    Path other = ranker("old.pt2", text -> text.replaceAll("device=.*", "device=sm10"));
    Exports.Sample sample = Exports.samples("ranker").getFirst();
    try (ExportedModel model =
        ExportedModel.open(Exports.torch(), List.of(other, Exports.file("ranker")))) {
      assertThat(Exports.distance(model.answer(sample.request()), sample.answer()))
          .isLessThan(1e-4);
    }
    assertRefused("must have one signature", other, Exports.file("encoder"));
  }

  @Test
  void a_folder_without_pytorch_is_refused_with_the_remedy() {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> Torch.load(folder))
        .withMessageContainingAll(folder.toString(), "has no libtorch.so", "torch.__path__[0]");
  }

  @Test
  void the_command_writes_out_every_file_of_the_helper() throws Exception {
    ExportHelper.main(new String[] {folder.toString()});
    try (Stream<Path> sources = Files.list(Path.of("src/main/python", ExportHelper.PACKAGE))) {
      assertThat(sources.filter(Files::isRegularFile))
          .isNotEmpty()
          .allSatisfy(source ->
              assertThat(folder.resolve(ExportHelper.PACKAGE).resolve(source.getFileName()))
                  .hasSameBinaryContentAs(source));
    }
  }
}
