package io.quorate.core.lsm;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.Codec;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.SplittableRandom;
import java.util.TreeMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ByteTreeTest {
  private static final byte[] LOWEST = {};
  private static final ValueFormat<Long> NUMBERS =
      new ValueFormat<>(Codec.LONG, Long.MIN_VALUE, value -> 8);
  private static final ValueFormat<byte[]> ARRAYS =
      new ValueFormat<>(Codec.BYTES, new byte[0], value -> 16 + value.length);

  @ParameterizedTest
  @ValueSource(ints = {60, 500, 20_000})
  void behaves_like_a_sorted_map_and_never_changes_what_was_frozen(int differentKeys) {
    SplittableRandom random = new SplittableRandom(7);
    TreeMap<Integer, Long> model = new TreeMap<>();
    ByteTree<Long> map = new ByteTree<>(NUMBERS);
    ByteTree<Long> frozen = map.freeze();
    List<Long> frozenVersions = List.of();
    for (int i = 1; i <= 60_000; i++) {
      int key = random.nextInt(differentKeys);
      if (i % 1_000 == 0) {
        assertThat(versions(frozen)).isEqualTo(frozenVersions);
        frozen = map.freeze();
        frozenVersions = versions(map);
      }
      // It grows, then shrinks to almost nothing, then grows again.
      boolean shrinking = i > 20_000 && i < 45_000;
      if (random.nextInt(10) < (shrinking ? 9 : 3)) {
        model.remove(key);
        map.remove(bytes(key));
      } else {
        model.put(key, (long) i);
        map.put(bytes(key), (long) i);
      }
      Long found = map.get(bytes(key));
      assertThat(found).isEqualTo(model.get(key));
      if (i % 1_500 == 0) {
        assertThat(versions(map)).isEqualTo(new ArrayList<>(model.values()));
        assertThat(map.height()).isLessThanOrEqualTo(4);
      }
    }
    for (int key = 0; key < differentKeys; key++) {
      map.remove(bytes(key));
    }
    assertThat(versions(map)).isEmpty();
    assertThat(map.height()).isEqualTo(1);
    assertThat(map.heapBytes()).isZero();
  }

  @Test
  void values_of_changing_sizes_are_overwritten_only_while_no_frozen_copy_is_open()
      throws IOException {
    SplittableRandom random = new SplittableRandom(5);
    TreeMap<Integer, byte[]> model = new TreeMap<>();
    ByteTree<byte[]> map = new ByteTree<>(ARRAYS);
    List<Copy> copies = new ArrayList<>();
    int[] sizes = {0, 3, 90, 100, 110, 1_000, 5_000};
    for (int i = 0; i < 30_000; i++) {
      int key = random.nextInt(300);
      byte[] value = new byte[sizes[random.nextInt(sizes.length)]];
      random.nextBytes(value);
      model.put(key, random.nextInt(20) == 0 ? ARRAYS.deleted() : value);
      map.put(bytes(key), model.get(key));

      assertThat(map.get(bytes(key))).isEqualTo(model.get(key));
      assertThat(map.get(bytes(key)) == ARRAYS.deleted()).isEqualTo(model.get(key) != value);
      if (random.nextInt(400) == 0) {
        copies.add(new Copy(map.freeze(), List.copyOf(model.values())));
      } else if (!copies.isEmpty() && random.nextInt(200) == 0) {
        copies.remove(random.nextInt(copies.size())).checkAndRelease();
      }
    }
    model.keySet().forEach(key -> map.remove(bytes(key)));
    assertThat(map.heapBytes()).isZero();
  }

  private record Copy(ByteTree<byte[]> frozen, List<byte[]> values) {
    void checkAndRelease() throws IOException {
      List<byte[]> found = new ArrayList<>();
      frozen.visit(LOWEST, null, (key, value) -> found.add(value));
      assertThat(Arrays.deepEquals(found.toArray(), values.toArray())).isTrue();
      found.clear();
      frozen.visitEncoded((key, value) -> found.add(ARRAYS.codec().read(value)));
      assertThat(Arrays.deepEquals(found.toArray(), values.toArray())).isTrue();
      frozen.release();
      // A second call must not count for another copy.
      frozen.release();
    }
  }

  @Test
  void a_frozen_copy_refuses_changes_and_after_its_release_reads_too() {
    ByteTree<Long> frozen = new ByteTree<>(NUMBERS).freeze();

    assertThatIllegalStateException().isThrownBy(() -> frozen.put(LOWEST, 1L));
    frozen.release();
    assertThatIllegalStateException().isThrownBy(() -> frozen.get(LOWEST));
  }

  /** As text, 1000 is less than 362: later keys are less than the first key of an inner node. */
  @Tag("slow")
  @Test
  void numbers_written_as_text_can_be_found_wherever_they_begin() {
    for (int seed = 0; seed < 40; seed++) {
      SplittableRandom random = new SplittableRandom(seed);
      int[] next = random.ints(3, 0, 1_500).toArray();
      ByteTree<Long> map = new ByteTree<>(NUMBERS);
      List<byte[]> keys = new ArrayList<>();
      for (long i = 1; i <= 12_000; i++) {
        int writer = random.nextInt(3);
        keys.add((writer + "/" + next[writer]++).getBytes(StandardCharsets.UTF_8));
        map.put(keys.get(keys.size() - 1), i);
        if (i % 500 == 0) {
          assertThat(keys).as("seed %d", seed).allMatch(key -> map.get(key) != null);
        }
      }
    }
  }

  @Test
  void what_was_appended_in_order_can_be_found_changed_and_removed() {
    ByteTree<Long> map = new ByteTree<>(NUMBERS);
    ByteTree<Long>.Appender appender = map.new Appender();
    List<Long> versions = new ArrayList<>();
    for (int i = 1; i <= 20_000; i++) {
      appender.append(bytes(3 * i), (long) i);
      versions.add((long) i);
    }
    assertThat(versions(map)).isEqualTo(versions);

    for (int i = 1; i <= 20_000; i++) {
      assertThat(map.get(bytes(3 * i))).isEqualTo(i);
      assertThat(map.get(bytes(3 * i + 1))).isNull();
      map.put(bytes(3 * i + 1), (long) -i);
      map.remove(bytes(3 * i));
    }

    assertThat(versions(map)).isEqualTo(versions.stream().map(version -> -version).toList());
  }

  @Test
  void keys_of_any_length_are_in_the_order_of_their_unsigned_bytes() {
    SplittableRandom random = new SplittableRandom(3);
    Comparator<byte[]> order = Arrays::compareUnsigned;
    TreeMap<byte[], Long> model = new TreeMap<>(order);
    ByteTree<Long> map = new ByteTree<>(NUMBERS);
    for (int i = 0; i < 5_000; i++) {
      // Few different bytes: many keys are beginnings of others, some end with zeros.
      byte[] key = new byte[random.nextInt(12)];
      for (int at = 0; at < key.length; at++) {
        key[at] = (byte) (random.nextInt(3) * 127);
      }
      model.put(key, (long) i);
      map.put(key, (long) i);
    }
    List<byte[]> keys = new ArrayList<>();

    map.visit(LOWEST, null, (key, value) -> keys.add(key));

    assertThat(keys).usingElementComparator(order).containsExactlyElementsOf(model.keySet());
    assertThat(versions(map)).isEqualTo(new ArrayList<>(model.values()));
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 3, 40})
  void keys_that_begin_alike_are_found_too(int beginnings) {
    SplittableRandom random = new SplittableRandom(beginnings);
    Comparator<byte[]> order = Arrays::compareUnsigned;
    TreeMap<byte[], Long> model = new TreeMap<>(order);
    ByteTree<Long> map = new ByteTree<>(NUMBERS);
    for (int i = 1; i <= 40_000; i++) {
      String beginning = "users/of/region-" + random.nextInt(beginnings) + "/";
      byte[] key = (beginning + random.nextInt(9_000)).getBytes(StandardCharsets.US_ASCII);
      // Now and then what all have in common itself, or a piece of it.
      if (random.nextInt(500) == 0) {
        key = Arrays.copyOf(key, random.nextInt(key.length));
      }
      if (random.nextInt(10) < (i / 10_000 % 2 == 0 ? 2 : 7)) {
        model.remove(key);
        map.remove(key);
      } else {
        model.put(key, (long) i);
        map.put(key, (long) i);
      }
      map.prefetch(List.of(new ByteReader(key), new ByteReader(LOWEST)));
      Long found = map.get(key);
      assertThat(found).isEqualTo(model.get(key));
      if (i % 50 == 0) {
        byte[] end = (beginning + "9999").getBytes(StandardCharsets.US_ASCII);
        assertThat(map.count(key, end, Integer.MAX_VALUE)).isEqualTo(model.subMap(key, end).size());
        assertThat(map.count(key, null, 300)).isEqualTo(Math.min(300, model.tailMap(key).size()));
      }
    }

    assertThat(versions(map)).isEqualTo(new ArrayList<>(model.values()));
    List<Long> behind = new ArrayList<>();
    byte[] from = "users/of/region-0/5".getBytes(StandardCharsets.US_ASCII);
    map.visit(from, null, (key, value) -> behind.add(value));
    assertThat(behind).isEqualTo(new ArrayList<>(model.tailMap(from).values()));
  }

  @ParameterizedTest
  @ValueSource(ints = {100, 10_000})
  void visits_exactly_the_range_and_stops_when_told(int count) {
    ByteTree<Long> map = new ByteTree<>(NUMBERS);
    for (int i = 0; i < count; i++) {
      map.put(bytes(i), (long) i);
    }
    List<Long> seen = new ArrayList<>();
    List<Long> behind = new ArrayList<>();

    boolean finished = map.visit(bytes(10), bytes(20), (key, value) -> seen.add(value));
    boolean stopped = !map.visit(bytes(30), null, (key, value) -> value < 32);
    map.visit(bytes(count - 2), null, (key, value) -> behind.add(value));

    assertThat(seen).containsExactly(10L, 11L, 12L, 13L, 14L, 15L, 16L, 17L, 18L, 19L);
    assertThat(finished).isTrue();
    assertThat(stopped).isTrue();
    assertThat(behind).containsExactly(count - 2L, count - 1L);
  }

  private static List<Long> versions(ByteTree<Long> map) {
    List<Long> versions = new ArrayList<>();
    map.visit(LOWEST, null, (key, value) -> versions.add(value));
    return versions;
  }

  private static byte[] bytes(int key) {
    return new byte[] {(byte) (key >> 8), (byte) key};
  }
}
