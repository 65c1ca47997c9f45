package io.quorate.torch.training;

import io.quorate.replication.training.ParameterLayout;
import io.quorate.replication.training.Weights;
import io.quorate.torch.archive.ElementType;
import io.quorate.torch.archive.PackageFile;
import io.quorate.torch.archive.TensorSpec;
import java.lang.reflect.Array;
import java.nio.FloatBuffer;
import java.nio.LongBuffer;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Joins trained tensors with the frozen ones of their export, as PyTorch would save them. */
final class StateDictAssembler {
  private StateDictAssembler() {}

  static Weights assemble(PackageFile gradient, Weights trained) {
    List<StoredWeight> saved =
        StoredWeight.allOf(gradient.manifest()).stream()
            .filter(weight -> !weight.savedAs().isEmpty())
            .toList();
    ParameterLayout floatLayout = layoutOf(saved, true);
    ParameterLayout integerLayout = layoutOf(saved, false);
    FloatBuffer floats = FloatBuffer.allocate(floatLayout.size());
    LongBuffer integers = LongBuffer.allocate(integerLayout.size());
    Map<String, String> metadata = new TreeMap<>(trained.metadata());
    for (StoredWeight weight : saved) {
      TensorSpec spec = weight.spec();
      weight.savedAs().stream()
          .filter(name -> !name.equals(spec.name()))
          .forEach(tied -> metadata.put(tied, spec.name()));
      if (weight.role() != StoredWeight.Role.FROZEN) {
        floats.put(trained.tensor(spec.name()));
        continue;
      }
      Object values = read(gradient, weight);
      for (int i = 0; i < spec.count(); i++) {
        if (spec.type().isFloatingPoint()) {
          floats.put(floatAt(spec.type(), values, i));
        } else {
          integers.put(integerAt(spec.type(), values, i));
        }
      }
    }
    return Weights.of(floatLayout, floats.array())
        .withIntegers(integerLayout, integers.array())
        .withMetadata(metadata);
  }

  private static ParameterLayout layoutOf(List<StoredWeight> weights, boolean floatingPoint) {
    return TrainingExport.layoutOf(
        weights.stream()
            .map(StoredWeight::spec)
            .filter(spec -> spec.type().isFloatingPoint() == floatingPoint)
            .toList());
  }

  private static Object read(PackageFile file, StoredWeight weight) {
    ElementType type = weight.spec().type();
    Object values = type.newArray(Math.toIntExact(weight.spec().count()));
    file.readWeight(
        weight.index(),
        weight.spec(),
        (chunk, offset) ->
            type.read(
                chunk,
                0,
                values,
                (int) (offset / type.bytes()),
                (int) (chunk.byteSize() / type.bytes())));
    return values;
  }

  private static float floatAt(ElementType type, Object values, int index) {
    return switch (values) {
      case short[] bits when type == ElementType.FP16 -> Float.float16ToFloat(bits[index]);
      case short[] bits -> Float.intBitsToFloat(bits[index] << 16);
      case float[] floats -> floats[index];
      default -> (float) Array.getDouble(values, index);
    };
  }

  private static long integerAt(ElementType type, Object values, int index) {
    return switch (values) {
      case boolean[] flags -> flags[index] ? 1 : 0;
      case byte[] bytes when type == ElementType.UINT8 -> Byte.toUnsignedLong(bytes[index]);
      default -> Array.getLong(values, index);
    };
  }
}
