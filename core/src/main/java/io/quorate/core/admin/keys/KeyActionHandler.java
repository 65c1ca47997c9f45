package io.quorate.core.admin.keys;

import io.quorate.core.RefusedException;
import io.quorate.core.admin.Operable;
import io.quorate.core.admin.Report;
import io.quorate.core.argument.ArgumentBounds;
import io.quorate.core.argument.Text;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import io.quorate.core.future.FailureInspector;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.BiConsumer;

/**
 * The actions {@code get}, {@code scan}, {@code put} and {@code delete} of a store. Keys and values
 * travel as their encoded bytes, except that those of {@link Codec#LONG} are decimal text.
 */
public abstract class KeyActionHandler<K, V> implements Operable {
  private static final int MAX_ITEMS = 10_000;
  private static final int MAX_BYTES = 1 << 20;

  /** Passes bytes through, in a store that was opened without the application's codecs. */
  public static final Codec<byte[]> UNKNOWN_CODEC =
      new Codec<>() {
        @Override
        public void write(ByteWriter out, byte[] value) {
          out.block(value);
        }

        @Override
        public byte[] read(ByteReader in) {
          return in.block();
        }

        @Override
        public byte[] encode(byte[] value) {
          return value;
        }

        @Override
        public byte[] decode(byte[] bytes) {
          return bytes;
        }
      };

  private final Codec<K> keys;
  private final Codec<V> values;

  protected KeyActionHandler(Codec<K> keys, Codec<V> values) {
    this.keys = keys;
    this.values = values;
  }

  protected abstract CompletableFuture<Optional<V>> get(K key);

  protected abstract CompletableFuture<?> put(K key, V value);

  protected abstract CompletableFuture<?> delete(K key);

  /**
   * Calls {@code visitor}, one call at a time, with at least the items whose encoded keys begin
   * with {@code prefix}. An exception of the visitor ends the visit, and fails the result.
   */
  protected abstract CompletableFuture<?> visit(byte[] prefix, BiConsumer<K, V> visitor);

  @Override
  public CompletableFuture<Report> act(String action, Report arguments) {
    if (keys.equals(UNKNOWN_CODEC)) {
      throw new RefusedException(
          "the application has not opened this store, so its codecs are unknown");
    }
    return switch (action) {
      case "get" ->
          get(parse(keys, arguments, "key"))
              .thenApply(found -> Report.of("value", found.map(value -> show(values, value))));
      case "put" ->
          put(parse(keys, arguments, "key"), parse(values, arguments, "value"))
              .thenApply(done -> Report.EMPTY);
      case "check" -> {
        parse(values, arguments, "value");
        yield CompletableFuture.completedFuture(Report.EMPTY);
      }
      case "delete" -> delete(parse(keys, arguments, "key")).thenApply(done -> Report.EMPTY);
      case "scan" -> new Page(arguments.bytes("prefix"), arguments.number("limit")).read();
      default -> throw new RefusedException("a store has no action " + Text.quote(action));
    };
  }

  /** Decodes with the application's codec, so that no value is stored that it cannot read. */
  private static <T> T parse(Codec<T> codec, Report arguments, String name) {
    byte[] bytes = arguments.bytes(name);
    String text = new String(bytes, StandardCharsets.UTF_8);
    Optional<TextForm<?>> form = TextForm.of(codec);
    try {
      return codec.decode(form.isPresent() ? form.get().encode(text) : bytes);
    } catch (RuntimeException e) {
      throw new IllegalArgumentException(
          name
              + form.map(its -> " must be " + its.kind()).orElse(" must suit the store's codec")
              + ", was "
              + Text.quote(text),
          e);
    }
  }

  private static <T> byte[] show(Codec<T> codec, T value) {
    return TextForm.of(codec).isPresent()
        ? Codec.STRING.encode(value.toString())
        : codec.encode(value);
  }

  /** The result of one scan. */
  private final class Page implements BiConsumer<K, V> {
    private final byte[] prefix;
    private final long limit;
    private final List<Report> items = new ArrayList<>();
    private long bytes;
    private volatile boolean full;

    Page(byte[] prefix, long limit) {
      ArgumentBounds.requireRange("limit", limit, 1, MAX_ITEMS);
      this.prefix = prefix;
      this.limit = limit;
    }

    CompletableFuture<Report> read() {
      return visit(TextForm.of(keys).isPresent() ? new byte[0] : prefix, this)
          .handle((done, failure) -> {
            if (failure != null && !full) {
              throw new CompletionException(FailureInspector.cause(failure));
            }
            return Report.of("items", items).with("more", full);
          });
    }

    @Override
    public void accept(K key, V value) {
      byte[] shown = show(keys, key);
      if (shown.length < prefix.length
          || !Arrays.equals(shown, 0, prefix.length, prefix, 0, prefix.length)) {
        return;
      }
      if (items.size() == limit || bytes >= MAX_BYTES) {
        full = true;
        throw new RefusedException("the page is full");
      }
      byte[] content = show(values, value);
      bytes += shown.length + content.length;
      items.add(Report.of("key", shown).with("value", content));
    }
  }
}
