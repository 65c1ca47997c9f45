package io.quorate.pytorch;

import ai.djl.nn.Block;
import ai.djl.nn.BlockList;
import ai.djl.nn.Parameter;
import ai.djl.nn.norm.BatchNorm;
import ai.djl.pytorch.engine.PtSymbolBlock;
import ai.djl.pytorch.jni.JniUtils;
import ai.djl.util.Pair;
import java.lang.reflect.Field;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Modifier;
import java.lang.reflect.Proxy;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.Set;
import java.util.function.Predicate;

/**
 * Keeps the frozen parts of a network in Java in inference mode. A part is frozen if it has
 * parameters and none of them is trained. DJL passes one mode to all blocks and cannot replace a
 * block's child, so this class uses reflection to put a wrapper in the place of each such part.
 */
final class FrozenBlockWrapper {
  private final Predicate<Parameter> trained;
  private final Set<Parameter> parameters = Collections.newSetFromMap(new IdentityHashMap<>());

  /** Wraps the frozen parts of {@code network}. */
  FrozenBlockWrapper(Block network, Predicate<Parameter> trained) {
    this.trained = trained;
    try {
      visit(network, false);
    } catch (ReflectiveOperationException e) {
      throw new IllegalStateException(
          "frozen layers need the version of DJL that the adapter was built for", e);
    }
  }

  /** Returns whether {@code parameter} belongs to a frozen part. */
  boolean contains(Parameter parameter) {
    return parameters.contains(parameter);
  }

  private void visit(Block parent, boolean withinFrozen) throws ReflectiveOperationException {
    for (Pair<String, Block> pair : parent.getChildren()) {
      Block child = pair.getValue();
      boolean frozen = withinFrozen || isFrozen(child);
      visit(child, frozen);
      if (frozen && child instanceof PtSymbolBlock script && !script.getParameters().isEmpty()) {
        // DJL's own inference mode would stop the gradients that pass through the script.
        JniUtils.enableInferenceMode(script);
        replace(parent, child, inMode(child, true));
      } else if (frozen && !withinFrozen) {
        replace(parent, child, inMode(child, false));
      }
      if (frozen) {
        parameters.addAll(child.getParameters().values());
      }
    }
  }

  private boolean isFrozen(Block part) throws ReflectiveOperationException {
    return part.getParameters().values().stream().noneMatch(trained) && canLearn(part);
  }

  /** Batch normalisation without scale and centre has parameters, but never trains them. */
  private static boolean canLearn(Block part) throws ReflectiveOperationException {
    if (part instanceof BatchNorm) {
      return field(BatchNorm.class, "scale").getBoolean(part)
          || field(BatchNorm.class, "center").getBoolean(part);
    }
    boolean any = !part.getDirectParameters().isEmpty();
    for (Block child : part.getChildren().values()) {
      any |= canLearn(child);
    }
    return any;
  }

  private static Field field(Class<?> type, String name) throws NoSuchFieldException {
    Field field = type.getDeclaredField(name);
    field.setAccessible(true);
    return field;
  }

  private static void replace(Block parent, Block child, Block wrapper)
      throws ReflectiveOperationException {
    for (Class<?> type = parent.getClass(); type != Object.class; type = type.getSuperclass()) {
      for (Field declared : type.getDeclaredFields()) {
        if (Modifier.isStatic(declared.getModifiers())) {
          continue;
        }
        Field field = field(type, declared.getName());
        Object value = field.get(parent);
        if (value == child && field.getType() == Block.class) {
          field.set(parent, wrapper);
        } else if (value instanceof BlockList children) {
          BlockList replaced = new BlockList();
          children.forEach(pair ->
              replaced.add(pair.getKey(), pair.getValue() == child ? wrapper : pair.getValue()));
          field.set(parent, replaced);
        }
      }
    }
  }

  /** A block that computes {@code part} in one mode, whatever mode it is asked for. */
  private static Block inMode(Block part, boolean training) {
    return (Block)
        Proxy.newProxyInstance(
            Block.class.getClassLoader(),
            new Class<?>[] {Block.class},
            (self, method, arguments) -> {
              if (method.getName().equals("forward") && arguments[2] instanceof Boolean) {
                arguments[2] = training;
              }
              try {
                return method.invoke(part, arguments);
              } catch (InvocationTargetException e) {
                throw e.getCause();
              }
            });
  }
}
