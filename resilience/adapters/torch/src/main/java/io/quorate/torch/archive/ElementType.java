package io.quorate.torch.archive;

import io.quorate.resilience.serving.Tensor;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.reflect.Array;

/** The type of a tensor's elements, in PyTorch, in a {@link Tensor} and in memory. */
public enum ElementType {
  BOOL("bool", ValueLayout.JAVA_BOOLEAN),
  UINT8("uint8", ValueLayout.JAVA_BYTE),
  INT8("int8", ValueLayout.JAVA_BYTE),
  INT16("int16", ValueLayout.JAVA_SHORT_UNALIGNED),
  INT32("int32", ValueLayout.JAVA_INT_UNALIGNED),
  INT64("int64", ValueLayout.JAVA_LONG_UNALIGNED),
  FP16("float16", ValueLayout.JAVA_SHORT_UNALIGNED),
  BF16("bfloat16", ValueLayout.JAVA_SHORT_UNALIGNED),
  FP32("float32", ValueLayout.JAVA_FLOAT_UNALIGNED),
  FP64("float64", ValueLayout.JAVA_DOUBLE_UNALIGNED);

  private final String torchName;
  private final ValueLayout layout;
  private final Tensor.Type tensorType = Tensor.Type.valueOf(name());

  ElementType(String torchName, ValueLayout layout) {
    this.torchName = torchName;
    this.layout = layout;
  }

  public String torchName() {
    return torchName;
  }

  public Tensor.Type tensorType() {
    return tensorType;
  }

  public boolean isFloatingPoint() {
    return torchName.contains("float");
  }

  /** The size of one element. */
  public long bytes() {
    return layout.byteSize();
  }

  /** Creates the kind of array that a {@link Tensor} of this type has. */
  public Object newArray(int length) {
    return Array.newInstance(layout.carrier(), length);
  }

  /** Copies elements from an array to memory. All positions count elements. */
  public void write(Object array, int from, MemorySegment memory, long to, int count) {
    if (array instanceof boolean[] flags) {
      for (int i = 0; i < count; i++) {
        memory.set(ValueLayout.JAVA_BOOLEAN, to + i, flags[from + i]);
      }
    } else {
      MemorySegment.copy(array, from, memory, layout, to * bytes(), count);
    }
  }

  /** Copies elements from memory to an array. All positions count elements. */
  public void read(MemorySegment memory, long from, Object array, int to, int count) {
    if (array instanceof boolean[] flags) {
      for (int i = 0; i < count; i++) {
        flags[to + i] = memory.get(ValueLayout.JAVA_BOOLEAN, from + i);
      }
    } else {
      MemorySegment.copy(memory, layout, from * bytes(), array, to, count);
    }
  }
}
