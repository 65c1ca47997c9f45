package io.quorate.consensus.sharded;

import io.quorate.consensus.replica.ResultDecodingMode;
import io.quorate.consensus.store.Scan;
import io.quorate.consensus.store.Versioned;
import io.quorate.consensus.store.typed.UnknownFieldKeeper;
import io.quorate.core.Environment;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.codec.Codec;
import io.quorate.core.codec.evolution.EvolvingCodec;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/** The boundary between the user's types and the bytes of the shards. Thread-safe. */
final class StoreCodecs<K, V> {
  /** No release has stored a larger key: a write has two copies, and a command at most 2 MiB. */
  private static final int MAX_STORED_KEY_BYTES = 1 << 20;

  /** An upper bound for the bytes of a command besides its keys and values. */
  private static final int COMMAND_BYTES = 48;

  private final Environment environment;
  private final Codec<K> keys;
  private final Codec<V> values;
  private final ResultDecodingMode decoding;
  private final int maxKeyBytes;
  final UnknownFieldKeeper unknownFields;

  StoreCodecs(Environment environment, Codec<K> keys, Codec<V> values, int maxCommandBytes) {
    this.environment = environment;
    this.keys = Objects.requireNonNull(keys, "keys");
    this.values = EvolvingCodec.forValues(Objects.requireNonNull(values, "values"));
    this.unknownFields = UnknownFieldKeeper.of(this.values);
    this.decoding = ResultDecodingMode.of(keys, values);
    // A deletion contains the key three times.
    this.maxKeyBytes = (maxCommandBytes - COMMAND_BYTES) / 3;
  }

  /** Encodes a key that is to get a value. */
  byte[] newKey(K key) {
    return encode(key, maxKeyBytes);
  }

  /** Encodes a key that is read or deleted. An earlier release may have accepted a larger key. */
  byte[] existingKey(K key) {
    return encode(key, MAX_STORED_KEY_BYTES);
  }

  private byte[] encode(K key, int maxBytes) {
    byte[] bytes = keys.encode(Objects.requireNonNull(key, "key"));
    // The stored form has two bytes for each zero.
    if (2L * bytes.length > maxBytes && ShardKeyFormat.prefix(bytes).length > maxBytes) {
      throw new IllegalArgumentException(
          "key must have at most "
              + maxBytes
              + " bytes, with zeros counted twice, had "
              + bytes.length);
    }
    return bytes;
  }

  byte[] encode(V value) {
    return values.encode(Objects.requireNonNull(value, "value"));
  }

  /** Decodes the user's key of a stored key. */
  K key(byte[] stored) {
    return keys.decode(ShardKeyFormat.key(stored));
  }

  V value(byte[] bytes) {
    return values.decode(bytes);
  }

  List<Scan.Item<K, V>> items(Scan<byte[], byte[]> found) {
    return found.items().stream()
        .map(item -> new Scan.Item<>(key(item.key()), value(item.value()), item.version()))
        .toList();
  }

  /** Returns the user's future for {@code encoded}; {@code decoder} runs where the codecs may. */
  <S, T> CompletableFuture<T> reply(CompletableFuture<S> encoded, Function<S, T> decoder) {
    return decoding.decode(environment, encoded, decoder);
  }

  /** Returns the user's future for a read. Copies the value, which may belong to a replica. */
  CompletableFuture<Optional<Versioned<V>>> reply(
      byte[] key, CompletableFuture<Optional<Versioned<byte[]>>> read) {
    Function<Optional<Versioned<byte[]>>, Optional<Versioned<V>>> decoder =
        found -> {
          found.ifPresent(is -> unknownFields.remember(key, is.version(), is.value()));
          return found.map(is -> new Versioned<>(value(is.value().clone()), is.version()));
        };
    return decoding == ResultDecodingMode.QUICK
        ? ReplyFuture.decoded(environment, read, decoder, StoreCodecs::isSmall)
        : reply(read, decoder);
  }

  private static boolean isSmall(Optional<Versioned<byte[]>> found) {
    return found.isEmpty() || found.get().value().length <= ResultDecodingMode.MAX_QUICK_BYTES;
  }
}
