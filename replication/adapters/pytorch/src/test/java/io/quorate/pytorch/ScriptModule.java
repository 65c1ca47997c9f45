package io.quorate.pytorch;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;

/**
 * A module of a TorchScript file with tensors of one number each, and with parts; written without
 * Python.
 */
final class ScriptModule {
  private record Value(float number, boolean parameter, boolean trained) {}

  private final String type;
  private final String output;
  private final Map<String, Value> tensors = new LinkedHashMap<>();
  private final Map<String, ScriptModule> parts = new LinkedHashMap<>();
  private boolean training = true;

  ScriptModule(String type, String output) {
    this.type = type;
    this.output = output;
  }

  /** Batch normalisation of one column, whose statistics begin as 0 and 1. */
  static ScriptModule norm(double momentum, boolean trained) {
    ScriptModule norm =
        new ScriptModule(
            "Norm",
            "torch.batch_norm(x, self.weight, None, self.average, self.spread, self.training, "
                + momentum
                + ", 1e-05, False)");
    norm.tensors.put("weight", new Value(1, true, trained));
    norm.tensors.put("average", new Value(0, false, false));
    norm.tensors.put("spread", new Value(1, false, false));
    return norm;
  }

  static ScriptModule scale(String output) {
    ScriptModule scale = new ScriptModule("Scale", output);
    scale.tensors.put("weight", new Value(1, true, true));
    return scale;
  }

  ScriptModule with(String name, ScriptModule part) {
    parts.put(name, part);
    return this;
  }

  /** Gives this module the very tensor {@code weight} of another. */
  ScriptModule tiedTo(ScriptModule other) {
    tensors.put("weight", other.tensors.get("weight"));
    return this;
  }

  ScriptModule eval() {
    training = false;
    return this;
  }

  Path write(Path file) throws IOException {
    Set<String> classes = new LinkedHashSet<>();
    List<Value> stored = new ArrayList<>();
    String pickle = "\u0080\2" + pickle(classes, stored) + ".";
    Map<String, String> entries =
        new TreeMap<>(
            Map.of(
                "data.pkl",
                pickle,
                "code/__torch__.py",
                String.join("", classes),
                "constants.pkl",
                "\u0080\2).",
                "version",
                "3\n"));
    for (int i = 0; i < stored.size(); i++) {
      byte[] bytes =
          ByteBuffer.allocate(4)
              .order(ByteOrder.LITTLE_ENDIAN)
              .putFloat(stored.get(i).number)
              .array();
      entries.put("data/" + i, new String(bytes, StandardCharsets.ISO_8859_1));
    }
    try (ZipOutputStream zip = new ZipOutputStream(Files.newOutputStream(file))) {
      for (Map.Entry<String, String> entry : entries.entrySet()) {
        zip.putNextEntry(new ZipEntry("network/" + entry.getKey()));
        zip.write(entry.getValue().getBytes(StandardCharsets.ISO_8859_1));
      }
    }
    return file;
  }

  String pickle(Set<String> classes, List<Value> stored) {
    StringBuilder code =
        new StringBuilder(
            "class "
                + type
                + "(Module):\n  __parameters__ = ["
                + names(true)
                + "]\n  __buffers__ = ["
                + names(false)
                + "]\n");
    StringBuilder out = new StringBuilder("c__torch__\n" + type + "\n)\u0081}(");
    tensors.forEach((name, value) -> {
      code.append("  ").append(name).append(" : Tensor\n");
      out.append(text(name)).append(tensor(value, stored));
    });
    code.append("  training : bool\n");
    out.append(text("training")).append(training ? '\u0088' : '\u0089');
    parts.forEach((name, part) -> {
      code.append("  ").append(name).append(" : __torch__.").append(part.type).append('\n');
      out.append(text(name)).append(part.pickle(classes, stored));
    });
    classes.add(
        code
            + "  def forward(self: __torch__."
            + type
            + ", x: Tensor) -> Tensor:\n    return "
            + output
            + "\n");
    return out + "ub";
  }

  private String names(boolean parameters) {
    return tensors.keySet().stream()
        .filter(name -> tensors.get(name).parameter == parameters)
        .map(name -> '"' + name + "\", ")
        .collect(Collectors.joining());
  }

  private static String tensor(Value value, List<Value> stored) {
    for (int i = 0; i < stored.size(); i++) {
      if (stored.get(i) == value) {
        return "h" + (char) i;
      }
    }
    stored.add(value);
    int key = stored.size() - 1;
    return "ctorch._utils\n_rebuild_tensor_v2\n(("
        + text("storage")
        + "ctorch\nFloatStorage\n"
        + text(Integer.toString(key))
        + text("cpu")
        + "K\1tQK\0(K\1t(K\1t"
        + (value.trained ? '\u0088' : '\u0089')
        + "ccollections\nOrderedDict\n)RtRq"
        + (char) key;
  }

  private static String text(String text) {
    return "X" + (char) text.length() + "\0\0\0" + text;
  }
}
