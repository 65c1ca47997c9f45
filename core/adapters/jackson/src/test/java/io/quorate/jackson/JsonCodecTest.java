package io.quorate.jackson;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.annotation.JsonIgnore;
import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import com.fasterxml.jackson.annotation.JsonTypeInfo;
import io.quorate.core.codec.Codec;
import io.quorate.core.codec.MalformedException;
import java.math.BigDecimal;
import java.time.DayOfWeek;
import java.time.Duration;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.time.ZonedDateTime;
import java.util.Collections;
import java.util.EnumSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;
import tools.jackson.core.type.TypeReference;
import tools.jackson.databind.PropertyNamingStrategies;

class JsonCodecTest {
  record Old(String name, int age) {}

  record New(int age, String name, String city, Optional<String> nickName) {}

  record Counted(String name, int age, long visits) {}

  record Key(Set<Old> people, Map<String, Set<String>> tags, Set<DayOfWeek> days) {}

  record Exact(
      Instant at, OffsetDateTime offset, ZonedDateTime zoned, Duration took, BigDecimal price) {}

  @JsonTypeInfo(use = JsonTypeInfo.Id.SIMPLE_NAME)
  sealed interface Pet {}

  record Cat(String name) implements Pet {}

  record Dog(String name) implements Pet {}

  private final Codec<Old> old = JsonCodec.of(Old.class);

  private static <T> void assertRoundTrip(Codec<T> codec, T value) {
    assertThat(codec.decode(codec.encode(value))).isEqualTo(value);
  }

  @Test
  void old_and_new_nodes_read_the_values_of_each_other() {
    Codec<New> next = JsonCodec.of(New.class);
    Old ada = new Old("ada", 36);
    New same = new New(36, "ada", null, Optional.empty());

    assertThat(old.decode(next.encode(new New(36, "ada", "Rome", Optional.of("a")))))
        .isEqualTo(ada);
    assertThat(next.decode(old.encode(ada))).isEqualTo(same);
    assertThat(next.encode(same)).isEqualTo(old.encode(ada));
    assertThat(JsonCodec.of(Counted.class).decode(old.encode(ada)).visits()).isZero();
  }

  @Test
  void equal_keys_have_equal_bytes() {
    Old a = new Old("a", 1);
    Old b = new Old("b", 1);
    Map<String, Set<String>> backwards = new LinkedHashMap<>();
    backwards.put("y", new LinkedHashSet<>(List.of("2", "1")));
    backwards.put("x", Set.of());
    Set<DayOfWeek> days = EnumSet.of(DayOfWeek.MONDAY, DayOfWeek.FRIDAY);
    Key one = new Key(new LinkedHashSet<>(List.of(b, a)), backwards, days);
    Key two = new Key(Set.of(a, b), Map.of("x", Set.of(), "y", Set.of("1", "2")), Set.copyOf(days));
    Codec<Key> keys = JsonCodec.of(Key.class);

    assertThat(keys.encode(one))
        .isEqualTo(keys.encode(two))
        .asString(UTF_8)
        .isEqualTo(
            "{'days':['FRIDAY','MONDAY'],'people':[{'age':1,'name':'a'},{'age':1,'name':'b'}],"
                    .replace('\'', '"')
                + "'tags':{'x':[],'y':['1','2']}}".replace('\'', '"'));
    assertRoundTrip(keys, one);
  }

  @Test
  void times_keep_their_zones_and_decimals_their_scale() {
    assertRoundTrip(
        JsonCodec.of(Exact.class),
        new Exact(
            Instant.ofEpochSecond(1, 1),
            OffsetDateTime.parse("2026-03-01T10:00+05:30"),
            ZonedDateTime.parse("2026-03-01T10:00+01:00[Europe/Rome]"),
            Duration.ofNanos(1),
            new BigDecimal("1.50")));
  }

  @Test
  void generic_and_sealed_types_are_kept() {
    assertRoundTrip(
        JsonCodec.of(new TypeReference<Map<Long, Set<Pet>>>() {}),
        Map.of(1L, Set.of(new Cat("x"), new Dog("x"))));
    assertRoundTrip(
        JsonCodec.of(new TypeReference<Map<String, String>>() {}),
        Collections.singletonMap("k".repeat(60_000), null));
    assertThatThrownBy(() -> JsonCodec.of(List.class)).hasMessageContaining("TypeReference");
  }

  @Test
  void elements_that_differ_only_in_their_type_are_sorted_too() {
    Codec<Set<Pet>> pets = JsonCodec.of(new TypeReference<Set<Pet>>() {});

    assertThat(pets.encode(new LinkedHashSet<>(List.of(new Cat("x"), new Dog("x")))))
        .isEqualTo(pets.encode(new LinkedHashSet<>(List.of(new Dog("x"), new Cat("x")))));
  }

  static final class Hidden {
    private String value;

    String value() {
      return value;
    }
  }

  static final class Bean {
    public int[] counts = {};
    transient int cached;
    @JsonIgnore public int ignored;
  }

  sealed interface Shape {}

  record Circle(int radius) implements Shape {}

  record Drawing(Shape shape, List<Hidden> notes, Object any) {}

  @JsonIgnoreProperties(ignoreUnknown = true)
  record Lenient(int age) {}

  @Test
  void a_value_that_would_change_is_refused_with_its_type_and_field() {
    Hidden hidden = new Hidden();
    hidden.value = "secret";
    Codec<Drawing> drawings = JsonCodec.of(Drawing.class);
    assertThatThrownBy(() -> JsonCodec.of(Hidden.class).encode(hidden))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("Hidden.value would be read as null")
        .hasMessageNotContaining(hidden.value());
    assertThatThrownBy(() -> drawings.encode(new Drawing(null, List.of(hidden), null)))
        .hasMessageContaining("Drawing.notes[].value");
    assertThatThrownBy(() -> drawings.encode(new Drawing(new Circle(1), null, null)))
        .hasMessageContainingAll("Drawing[\"shape\"]", "@JsonTypeInfo");
    assertThatThrownBy(() -> drawings.encode(new Drawing(null, null, Instant.EPOCH)))
        .hasMessageContaining("Drawing.any is a java.time.Instant");
  }

  @Test
  void a_class_needs_no_equals_and_may_exclude_fields() {
    Bean bean = new Bean();
    bean.counts = new int[] {1};
    bean.cached = 2;
    bean.ignored = 3;
    assertThat(JsonCodec.of(Bean.class).encode(bean)).asString(UTF_8).isEqualTo("{\"counts\":[1]}");
  }

  @Test
  void the_value_of_another_type_is_refused_but_stored_values_stay_readable() {
    byte[] circle = JsonCodec.of(Circle.class).encode(new Circle(1));
    assertThatThrownBy(() -> old.decode(circle))
        .isInstanceOf(MalformedException.class)
        .hasMessageContainingAll("Old", "radius");
    assertThat(JsonCodec.of(Lenient.class).decode(circle)).isEqualTo(new Lenient(0));
    assertThatThrownBy(() -> JsonCodec.of(Drawing.class).decode(circle))
        .hasMessageContainingAll("Drawing", "radius");
    assertThat(JsonCodec.of(Hidden.class).decode("{}".getBytes(UTF_8)).value()).isNull();
  }

  @Test
  void settings_reach_the_mapper() {
    Codec<New> snake =
        JsonCodec.of(
            New.class, json -> json.propertyNamingStrategy(PropertyNamingStrategies.SNAKE_CASE));

    assertThat(snake.encode(new New(1, "a", "b", Optional.of("c"))))
        .asString(UTF_8)
        .contains("nick_name");
  }

  @Test
  void errors_name_the_type_the_field_and_the_cause() {
    assertThatThrownBy(() -> old.decode("{\"age\":1.5}".getBytes(UTF_8)))
        .isInstanceOf(MalformedException.class)
        .hasMessageContainingAll("Old", "age", "1.5");
    for (String text : List.of("", "null", "{", "{} {}")) {
      assertThatThrownBy(() -> old.decode(text.getBytes(UTF_8)))
          .isInstanceOf(MalformedException.class);
    }
    Codec<Map<Old, String>> unsortable = JsonCodec.of(new TypeReference<Map<Old, String>>() {});
    assertThatThrownBy(() -> unsortable.encode(Map.of(new Old("a", 1), "", new Old("b", 1), "")))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContainingAll("Old", "incomparable");
  }
}
