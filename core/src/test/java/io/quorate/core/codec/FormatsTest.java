package io.quorate.core.codec;

import static io.quorate.core.codec.format.Formats.BITS;
import static io.quorate.core.codec.format.Formats.FLOAT64;
import static io.quorate.core.codec.format.Formats.INT32;
import static io.quorate.core.codec.format.Formats.INT64;
import static io.quorate.core.codec.format.Formats.LONGS;
import static io.quorate.core.codec.format.Formats.NODE;
import static io.quorate.core.codec.format.Formats.NODES;
import static io.quorate.core.codec.format.Formats.UINT8;
import static io.quorate.core.codec.format.Formats.VARINT;
import static io.quorate.core.codec.format.Formats.VARLONG;
import static io.quorate.core.codec.format.Formats.implied;
import static io.quorate.core.codec.format.Formats.oneOf;
import static io.quorate.core.codec.format.Formats.optional;
import static io.quorate.core.codec.format.Formats.record;
import static io.quorate.core.codec.format.Formats.sortedMap;
import static io.quorate.core.codec.format.Formats.text;
import static io.quorate.core.codec.format.Formats.varint;
import static io.quorate.core.codec.format.Formats.versioned;
import static java.lang.invoke.MethodHandles.lookup;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.NodeId;
import io.quorate.core.codec.format.Formats;
import io.quorate.core.codec.format.MessageKinds;
import java.lang.invoke.MethodHandles;
import java.util.Arrays;
import java.util.BitSet;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

/**
 * Lies outside the package of {@link Formats}, so that only a lookup gives access to its records.
 */
class FormatsTest {
  private sealed interface Message {}

  private record Ping() implements Message {}

  private record Range(int from, int to) implements Message {
    Range {
      if (from > to) {
        throw new IllegalArgumentException("from must be at most " + to + ", was " + from);
      }
    }
  }

  private record Lease(long term, boolean urgent) implements Message {}

  private record Report(
      List<NodeId> nodes,
      Optional<Range> range,
      Map<String, Double> loads,
      BitSet slots,
      String state)
      implements Message {}

  private static final Codec<Range> RANGE = record(lookup(), Range.class, UINT8, varint(300, "to"));

  private static final MessageKinds<Message> MESSAGES =
      Formats.<Message>messages(lookup(), 7, "test message")
          .kind(0, Ping.class)
          .kindAs(1, Range.class, RANGE)
          .kindIf(3, Lease.class, Lease::urgent, VARLONG, implied(true))
          .kind(2, Lease.class, INT64, implied(false))
          .kind(
              200,
              Report.class,
              NODES,
              optional(RANGE),
              sortedMap("loads", 9, text(3, "name"), FLOAT64),
              BITS,
              oneOf("state", List.of("up", "down")));

  private static <T> void assertForm(Codec<T> format, T value, String hex) {
    assertThat(HexFormat.of().formatHex(format.encode(value))).isEqualTo(hex);
    Object read = format.decode(HexFormat.of().parseHex(hex));
    assertThat(read).isEqualTo(value);
  }

  private static void assertMalformed(Codec<?> format, String hex, String problem) {
    assertThatThrownBy(() -> format.decode(HexFormat.of().parseHex(hex)))
        .isInstanceOf(MalformedException.class)
        .hasMessageContaining(problem);
  }

  @Test
  void a_message_is_its_version_its_kind_and_its_components() {
    Map<String, Double> loads = new LinkedHashMap<>();
    loads.put("b", 2.0);
    loads.put("a", 0.0);
    BitSet slots = BitSet.valueOf(new long[] {5});

    assertForm(MESSAGES, new Ping(), "0700");
    assertForm(MESSAGES, new Range(255, 300), "0701" + "ff" + "ac02");
    assertForm(
        MESSAGES,
        new Report(List.of(NodeId.of("n")), Optional.of(new Range(1, 2)), loads, slots, "down"),
        "07c8"
            + "01016e"
            + "010102"
            + "02"
            + "01610000000000000000"
            + "01624000000000000000"
            + "0105"
            + "01");
  }

  @Test
  void a_message_is_written_as_the_first_kind_that_fits() {
    assertForm(MESSAGES, new Lease(5, true), "0703" + "05");
    assertForm(MESSAGES, new Lease(5, false), "0702" + "0000000000000005");
  }

  @Test
  void a_versioned_value_begins_with_its_version() {
    Codec<long[]> numbers = versioned(2, "numbers", LONGS);

    assertForm(numbers, new long[] {-1}, "02" + "01" + "ffffffffffffffff");
    assertForm(versioned(2, "number", INT32), 258, "02" + "00000102");
    assertMalformed(numbers, "0300", "numbers of version 3");
  }

  @Test
  void values_beyond_a_limit_and_unknown_kinds_are_malformed() {
    assertMalformed(MESSAGES, "0800", "test message of version 8");
    assertMalformed(MESSAGES, "0709", "test message of kind 9");
    assertMalformed(MESSAGES, "070100ad02", "to of 301, at most 300");
    assertMalformed(NODES, "ff7f016e", "count of nodes of 16383");
    assertMalformed(LONGS, "020000000000000001", "count of numbers of 2");
    assertMalformed(text(3, "name"), "0461616161", "name of 4, at most 3");
    assertMalformed(oneOf("state", List.of("up", "down")), "02", "state of 2, at most 1");
  }

  @Test
  void a_value_that_its_constructor_refuses_is_malformed() {
    assertMalformed(RANGE, "0201", "from must be at most 1, was 2");
    assertMalformed(NODE, "012f", "node id");
  }

  @Test
  void a_wrong_description_fails_at_its_first_use() {
    Codec<Range> incomplete = record(lookup(), Range.class, VARINT);
    Codec<Range> hidden = record(MethodHandles.publicLookup(), Range.class, VARINT, VARINT);

    assertThatThrownBy(() -> incomplete.encode(new Range(1, 2)))
        .isInstanceOf(IllegalStateException.class)
        .hasMessageContaining("Range is not a record with 1 components");
    assertThatThrownBy(() -> hidden.encode(new Range(1, 2)))
        .isInstanceOf(IllegalStateException.class)
        .hasMessageContaining("has no access to");
  }

  @Test
  void two_kinds_cannot_share_a_number() {
    assertThatThrownBy(() -> MESSAGES.kind(2, Ping.class))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("was 2");
  }

  @Test
  void random_messages_are_read_back_and_damaged_ones_are_read_or_malformed() {
    SplittableRandom random = new SplittableRandom(149);
    int refused = 0;
    for (int i = 0; i < 2_000; i++) {
      Message message = randomMessage(random);
      byte[] bytes = MESSAGES.encode(message);
      assertThat(MESSAGES.decode(bytes)).isEqualTo(message);
      byte[] truncated = Arrays.copyOf(bytes, random.nextInt(bytes.length));
      assertThatThrownBy(() -> MESSAGES.decode(truncated)).isInstanceOf(MalformedException.class);

      bytes[random.nextInt(bytes.length)] = (byte) random.nextInt();
      try {
        Message other = MESSAGES.decode(bytes);
        assertThat(MESSAGES.decode(MESSAGES.encode(other))).isEqualTo(other);
      } catch (MalformedException _) {
        refused++;
      }
    }
    assertThat(refused).isBetween(200, 1_900);
  }

  private static Message randomMessage(SplittableRandom random) {
    Range range = new Range(random.nextInt(200), random.nextInt(200, 301));
    return switch (random.nextInt(3)) {
      case 0 -> range;
      case 1 -> new Lease(random.nextLong(Long.MAX_VALUE), random.nextBoolean());
      default ->
          new Report(
              random.ints(random.nextInt(4), 0, 99).mapToObj(n -> NodeId.of("n" + n)).toList(),
              random.nextBoolean() ? Optional.of(range) : Optional.empty(),
              Map.of("k" + random.nextInt(99), random.nextDouble()),
              BitSet.valueOf(new long[] {random.nextLong()}),
              random.nextBoolean() ? "up" : "down");
    };
  }
}
