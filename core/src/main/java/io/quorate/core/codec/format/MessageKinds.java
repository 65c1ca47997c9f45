package io.quorate.core.codec.format;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import java.lang.invoke.MethodHandles.Lookup;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;

/**
 * The numbered kinds of the messages of one protocol; see {@link Formats#messages}. A message is
 * written as the first kind that fits it. Immutable: adding a kind returns a new table.
 */
public final class MessageKinds<T> implements Codec<T> {
  private record Kind<R>(int number, Class<R> type, Predicate<R> condition, Codec<R> body) {
    boolean fits(Object message) {
      return type.isInstance(message) && condition.test(type.cast(message));
    }

    void write(ByteWriter out, Object message) {
      body.write(out.int8(number), type.cast(message));
    }
  }

  private final Lookup lookup;
  private final int version;
  private final String what;
  private final List<Kind<? extends T>> kinds;

  MessageKinds(Lookup lookup, int version, String what, List<Kind<? extends T>> kinds) {
    this.lookup = lookup;
    this.version = version;
    this.what = what;
    this.kinds = kinds;
  }

  /** Adds a kind that consists of the components of its {@linkplain Formats#record record}. */
  public <R extends T> MessageKinds<T> kind(int number, Class<R> type, Codec<?>... fields) {
    return kindIf(number, type, _ -> true, fields);
  }

  /** Adds one of several kinds of a record, for the messages that meet {@code condition}. */
  public <R extends T> MessageKinds<T> kindIf(
      int number, Class<R> type, Predicate<R> condition, Codec<?>... fields) {
    return with(new Kind<R>(number, type, condition, Formats.record(lookup, type, fields)));
  }

  /** Adds a kind whose {@code body} is the format of the whole message. */
  public <R extends T> MessageKinds<T> kindAs(int number, Class<R> type, Codec<R> body) {
    return with(new Kind<R>(number, type, _ -> true, body));
  }

  private MessageKinds<T> with(Kind<? extends T> added) {
    for (Kind<? extends T> kind : kinds) {
      if (kind.number() == added.number()) {
        throw new IllegalArgumentException("number must be unused, was " + added.number());
      }
    }
    List<Kind<? extends T>> all = new ArrayList<>(kinds);
    all.add(added);
    return new MessageKinds<T>(lookup, version, what, all);
  }

  @Override
  public void write(ByteWriter out, T message) {
    for (Kind<? extends T> kind : kinds) {
      if (kind.fits(message)) {
        kind.write(out.int8(version), message);
        return;
      }
    }
    throw new AssertionError("no kind of " + what + " fits " + message);
  }

  @Override
  public T read(ByteReader in) {
    in.expectVersion(version, what);
    int number = in.uint8();
    for (Kind<? extends T> kind : kinds) {
      if (kind.number() == number) {
        return kind.body().read(in);
      }
    }
    throw in.malformed(what + " of kind " + number);
  }

  /** Saves the last copy of a message that ends with a large field. */
  @Override
  public byte[] encode(T message) {
    ByteWriter out = new ByteWriter();
    write(out, message);
    return out.finish();
  }
}
