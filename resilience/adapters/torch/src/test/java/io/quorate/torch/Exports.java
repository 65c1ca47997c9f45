package io.quorate.torch;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.python.Python;
import io.quorate.resilience.serving.Signature;
import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;
import io.quorate.torch.archive.ElementType;
import java.io.IOException;
import java.lang.reflect.Array;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The packages of {@code served.py}, exported once for all tests. The property {@code
 * torch.exports} names a folder that already has them.
 */
final class Exports {
  private static Path folder;

  /** A request, and eager PyTorch's answer. */
  record Sample(Tensors request, Tensors answer) {}

  private Exports() {}

  static Torch torch() throws Exception {
    Python.require("torch", "transformers");
    return Torch.load(Python.environment());
  }

  static synchronized Path file(String name) throws Exception {
    if (folder == null) {
      Python.require("torch", "transformers");
      Path target = Path.of(System.getProperty("torch.exports", "target/exports"));
      if (System.getProperty("torch.exports") == null) {
        Python.run(
            "served.py", Files.createDirectories(target), "ranker", "encoder", "convolutions");
      }
      folder = target;
    }
    return folder.resolve(name + ".pt2");
  }

  static List<Sample> samples(String name) throws Exception {
    Signature signature = ExportedModel.signatureOf(file(name));
    return lines(name).stream()
        .map(line -> line.split("\\|"))
        .map(parts ->
            new Sample(parse(parts[0], signature.inputs()), parse(parts[1], signature.outputs())))
        .toList();
  }

  private static List<String> lines(String name) throws IOException {
    return Files.readAllLines(folder.resolve(name + ".txt"));
  }

  private static Tensors parse(String text, List<Signature.Port> ports) {
    SortedMap<String, Tensor> tensors = new TreeMap<>();
    for (String each : text.split(";")) {
      String[] fields = each.split(",");
      Tensor.Type type = ports.get(tensors.size()).type();
      double[] numbers =
          Arrays.stream(fields[2].split(" ")).mapToDouble(Double::parseDouble).toArray();
      Object values = ElementType.valueOf(type.name()).newArray(numbers.length);
      for (int i = 0; i < numbers.length; i++) {
        switch (values) {
          case boolean[] flags -> flags[i] = numbers[i] != 0;
          case byte[] bytes -> bytes[i] = (byte) (int) numbers[i];
          case long[] longs -> longs[i] = (long) numbers[i];
          default -> Array.setFloat(values, i, (float) numbers[i]);
        }
      }
      long[] shape = Arrays.stream(fields[1].split(" ")).mapToLong(Long::parseLong).toArray();
      tensors.put(fields[0], Tensor.typed(type, values, shape));
    }
    return new Tensors(tensors);
  }

  /** The largest difference between two answers; infinite if their shapes or flags differ. */
  static double distance(Tensors actual, Tensors expected) {
    assertThat(actual.byName().keySet()).isEqualTo(expected.byName().keySet());
    double largest = 0;
    for (String name : expected.byName().keySet()) {
      Tensor ours = actual.get(name);
      Tensor theirs = expected.get(name);
      if (!Arrays.equals(ours.shape(), theirs.shape())
          || ours.values() instanceof boolean[] flags
              && !Arrays.equals(flags, (boolean[]) theirs.values())) {
        return Double.POSITIVE_INFINITY;
      }
      if (ours.values() instanceof float[] floats) {
        for (int i = 0; i < floats.length; i++) {
          largest = Math.max(largest, Math.abs(floats[i] - theirs.floats()[i]));
        }
      }
    }
    return largest;
  }
}
