package io.quorate.pytorch;

import java.io.IOException;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NoSuchElementException;
import java.util.Objects;
import java.util.Optional;

/**
 * Reads the structure of the Python pickle in a TorchScript file. It creates plain values and runs
 * no code.
 *
 * @see <a href="https://github.com/python/cpython/blob/main/Lib/pickletools.py">opcodes</a>
 */
final class PickleReader {
  /** A string, and the offset of the opcode that pushed it. */
  record Key(String text, int offset) {}

  /** The result of calling a class or function, with the state that was set afterwards. */
  static final class Call {
    final Object function;
    final Object arguments;
    Object state = NONE;

    Call(Object function, Object arguments) {
      this.function = function;
      this.arguments = arguments;
    }
  }

  /** A list, a tuple, or a dictionary with alternating keys and values. It may contain itself. */
  static final class Items {
    final List<Object> values = new ArrayList<>();
  }

  private static final Object NONE = "None";

  private final ByteBuffer in;
  private final List<Object> stack = new ArrayList<>();
  private final Deque<Integer> marks = new ArrayDeque<>();
  private final Map<Integer, Object> memo = new HashMap<>();

  private PickleReader(byte[] bytes) {
    this.in = ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
  }

  /** Returns the pickled value. Names of classes and functions are strings; integers are longs. */
  static Object read(byte[] bytes) throws IOException {
    PickleReader pickle = new PickleReader(bytes);
    try {
      for (int code = pickle.uint8(); code != '.'; code = pickle.uint8()) {
        pickle.run(code, pickle.in.position() - 1);
      }
      return pickle.pop();
    } catch (BufferUnderflowException
        | IndexOutOfBoundsException
        | NoSuchElementException
        | ClassCastException e) {
      throw new IOException("data.pkl is damaged at byte " + pickle.in.position(), e);
    }
  }

  private void run(int code, int offset) throws IOException {
    switch (code) {
      case 0x80 -> uint8();
      case '(' -> marks.push(stack.size());
      case 'N' -> stack.add(NONE);
      case 0x88, 0x89 -> stack.add(code == 0x88);
      case 'K' -> stack.add((long) uint8());
      case 'M' -> stack.add(in.getShort() & 0xffffL);
      case 'J' -> stack.add((long) in.getInt());
      case 0x8a ->
          stack.add(
              ByteBuffer.wrap(Arrays.copyOf(bytes(uint8()), 8))
                  .order(ByteOrder.LITTLE_ENDIAN)
                  .getLong());
      case 'G' -> stack.add(Double.longBitsToDouble(Long.reverseBytes(in.getLong())));
      case 'X' ->
          stack.add(new Key(new String(bytes(in.getInt()), StandardCharsets.UTF_8), offset));
      case 'c' -> stack.add(line() + "." + line());
      case ')', ']', '}' -> stack.add(new Items());
      case 0x85, 0x86, 0x87 -> stack.add(collect(stack.size() - (code - 0x84)));
      case 't', 'l', 'd' -> stack.add(collect(marks.pop()));
      case 'a' -> extend(stack.size() - 1);
      case 's' -> extend(stack.size() - 2);
      case 'e', 'u' -> extend(marks.pop());
      case 'q' -> memo.put(uint8(), top());
      case 'r' -> memo.put(in.getInt(), top());
      case 'h' -> recall(uint8(), offset);
      case 'j' -> recall(in.getInt(), offset);
      // A persistent id stands for itself.
      case 'Q' -> stack.add(pop());
      case 'R', 0x81 -> {
        Object arguments = pop();
        stack.add(new Call(pop(), arguments));
      }
      case 'b' -> {
        Object state = pop();
        ((Call) top()).state = state;
      }
      default ->
          throw new IOException("data.pkl has the unknown opcode " + code + " at byte " + offset);
    }
  }

  private void recall(int index, int offset) {
    Object value = Optional.ofNullable(memo.get(index)).orElseThrow();
    stack.add(value instanceof Key key ? new Key(key.text(), offset) : value);
  }

  private Items collect(int from) {
    Items items = new Items();
    while (stack.size() > from) {
      items.values.add(pop());
    }
    Collections.reverse(items.values);
    return items;
  }

  private void extend(int from) {
    Items more = collect(from);
    // Only the contents of plain containers matter, not those of an OrderedDict.
    if (top() instanceof Items items) {
      items.values.addAll(more.values);
    }
  }

  private Object top() {
    return stack.get(stack.size() - 1);
  }

  private Object pop() {
    return stack.remove(stack.size() - 1);
  }

  private int uint8() {
    return in.get() & 0xff;
  }

  private byte[] bytes(int count) {
    Objects.checkFromIndexSize(0, count, in.remaining());
    byte[] bytes = new byte[count];
    in.get(bytes);
    return bytes;
  }

  private String line() {
    StringBuilder line = new StringBuilder();
    for (int next = uint8(); next != '\n'; next = uint8()) {
      line.append((char) next);
    }
    return line.toString();
  }
}
