package io.quorate.onnx;

import ai.onnxruntime.OnnxJavaType;
import ai.onnxruntime.OnnxMap;
import ai.onnxruntime.OnnxSequence;
import ai.onnxruntime.OnnxValue;
import ai.onnxruntime.OrtException;
import ai.onnxruntime.SequenceInfo;
import ai.onnxruntime.ValueInfo;
import io.quorate.resilience.serving.Tensor;
import java.util.Arrays;
import java.util.List;
import java.util.Map;

/** Converts the output of the operator ZipMap, one map from class to probability for each row. */
final class ZipMapConverter {
  private ZipMapConverter() {}

  static boolean isZipMap(ValueInfo info) {
    return info instanceof SequenceInfo sequence
        && sequence.sequenceOfMaps
        && sequence.mapInfo.valueType == OnnxJavaType.FLOAT;
  }

  /** One row for each map, and one column for each class in ascending order. */
  static Tensor matrix(OnnxSequence sequence) throws OrtException {
    // The binding cannot read an empty sequence, and only a row would show the classes.
    if (sequence.getInfo().length == 0) {
      return Tensor.of(new float[0], 0, 0);
    }
    List<? extends OnnxValue> maps = sequence.getValue();
    try {
      List<?> classes =
          ((OnnxMap) maps.get(0))
              .getValue().keySet().stream().sorted(ZipMapConverter::compare).toList();
      float[] values = new float[maps.size() * classes.size()];
      int next = 0;
      for (OnnxValue map : maps) {
        Map<?, ?> row = ((OnnxMap) map).getValue();
        for (Object each : classes) {
          values[next++] = (Float) row.get(each);
        }
      }
      return Tensor.of(values, maps.size(), classes.size());
    } finally {
      maps.forEach(OnnxValue::close);
    }
  }

  /** Python orders texts by code points, not by their UTF-16. */
  static int compare(Object one, Object other) {
    return one instanceof String text
        ? Arrays.compare(text.codePoints().toArray(), ((String) other).codePoints().toArray())
        : Long.compare((Long) one, (Long) other);
  }
}
