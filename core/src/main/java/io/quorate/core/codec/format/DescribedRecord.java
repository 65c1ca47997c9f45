package io.quorate.core.codec.format;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandles.Lookup;
import java.lang.invoke.MethodType;
import java.lang.reflect.RecordComponent;
import java.util.ArrayList;
import java.util.List;

/**
 * Writes a record through its accessors, and reads it through its canonical constructor. These are
 * linked at the first use, so that a new process pays only for the records that it uses.
 */
final class DescribedRecord<R> implements Codec<R> {
  /** Each handle takes one {@code Object} and returns one; that of the constructor is an array. */
  private record Handles(MethodHandle constructor, List<MethodHandle> accessors) {}

  private final Lookup lookup;
  private final Class<R> type;
  private final List<Codec<?>> fields;

  /** Null until the first use. Threads that race link equivalent handles. */
  private volatile Handles linked;

  DescribedRecord(Lookup lookup, Class<R> type, List<Codec<?>> fields) {
    this.lookup = lookup;
    this.type = type;
    this.fields = fields;
  }

  @Override
  @SuppressWarnings("unchecked") // A field casts the value of its component.
  public void write(ByteWriter out, R value) {
    List<MethodHandle> accessors = handles().accessors();
    for (int i = 0; i < fields.size(); i++) {
      ((Codec<Object>) fields.get(i)).write(out, call(accessors.get(i), value));
    }
  }

  @Override
  public R read(ByteReader in) {
    MethodHandle constructor = handles().constructor();
    Object[] components = new Object[fields.size()];
    for (int i = 0; i < components.length; i++) {
      components[i] = fields.get(i).read(in);
    }
    try {
      return type.cast(call(constructor, components));
    } catch (IllegalArgumentException e) {
      throw in.malformed(e.getMessage());
    }
  }

  private Handles handles() {
    Handles handles = linked;
    if (handles == null) {
      handles = link();
      linked = handles;
    }
    return handles;
  }

  private Handles link() {
    RecordComponent[] components = type.getRecordComponents();
    if (components == null || components.length != fields.size()) {
      throw new IllegalStateException(
          type.getName() + " is not a record with " + fields.size() + " components");
    }
    MethodType unary = MethodType.genericMethodType(1);
    List<Class<?>> types = new ArrayList<>();
    List<MethodHandle> accessors = new ArrayList<>();
    try {
      for (RecordComponent component : components) {
        types.add(component.getType());
        accessors.add(lookup.unreflect(component.getAccessor()).asType(unary));
      }
      MethodHandle constructor =
          lookup.findConstructor(type, MethodType.methodType(void.class, types));
      return new Handles(
          constructor.asSpreader(Object[].class, components.length).asType(unary), accessors);
    } catch (ReflectiveOperationException e) {
      throw new IllegalStateException(lookup + " has no access to " + type.getName(), e);
    }
  }

  private static Object call(MethodHandle handle, Object argument) {
    try {
      return handle.invokeExact(argument);
    } catch (RuntimeException | Error e) {
      throw e;
    } catch (Throwable e) {
      throw new AssertionError("accessors and canonical constructors declare no exceptions", e);
    }
  }
}
