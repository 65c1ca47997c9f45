package io.quorate.jackson;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.quorate.core.codec.Codec;
import java.math.BigDecimal;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;
import tools.jackson.core.type.TypeReference;

class CollectionOrderTest {
  record Waiting(LinkedHashSet<String> guests) {}

  record Invited(Set<String> guests) {}

  record Ranking(SortedSet<String> names) {}

  record Box<T>(List<T> items) {}

  record Loose(Map<String, Object> values) {}

  record ByRecord(Map<Invited, String> rooms) {}

  static final class Defaulted {
    public String name = "unknown";
  }

  static final class Explicit {
    @JsonInclude(JsonInclude.Include.ALWAYS)
    public String name = "unknown";
  }

  private static Waiting waiting(String... guests) {
    return new Waiting(new LinkedHashSet<>(List.of(guests)));
  }

  @Test
  void a_linked_set_keeps_its_order_or_is_refused_by_type_and_field() {
    Codec<Waiting> codec = JsonCodec.of(Waiting.class);
    assertThatThrownBy(() -> codec.encode(waiting("g9", "g1")))
        .hasMessageContaining("Waiting.guests would be read in another order. Use a List");
    assertThat(codec.encode(waiting("g1", "g9")))
        .isEqualTo(JsonCodec.of(Invited.class).encode(new Invited(waiting("g9", "g1").guests())));
  }

  @Test
  void a_linked_map_is_found_behind_type_variables() {
    LinkedHashMap<String, Integer> map = new LinkedHashMap<>();
    map.put("b", 1);
    map.put("a", 2);
    var codec = JsonCodec.of(new TypeReference<Box<LinkedHashMap<String, Integer>>>() {});
    assertThatThrownBy(() -> codec.encode(new Box<>(List.of(map))))
        .hasMessageContaining(".items[] would be read in another order");
  }

  @Test
  void a_comparator_is_not_dropped() {
    Codec<Ranking> codec = JsonCodec.of(Ranking.class);
    assertThatThrownBy(() -> codec.encode(new Ranking(new TreeSet<>(Comparator.reverseOrder()))))
        .hasMessageContaining("Ranking.names would be read without its comparator");
    assertThat(codec.decode(codec.encode(new Ranking(new TreeSet<>(Set.of("b", "a"))))).names())
        .containsExactly("a", "b");
  }

  @Test
  void each_refusal_names_a_remedy_that_fits() {
    Defaulted cleared = new Defaulted();
    cleared.name = null;
    assertThatThrownBy(() -> JsonCodec.of(Defaulted.class).encode(cleared))
        .hasMessageContaining("@JsonInclude(ALWAYS)");
    Explicit explicit = new Explicit();
    explicit.name = null;
    Codec<Explicit> codec = JsonCodec.of(Explicit.class);
    assertThat(codec.decode(codec.encode(explicit)).name).isNull();

    Loose price = new Loose(Map.of("price", new BigDecimal("10.50")));
    assertThatThrownBy(() -> JsonCodec.of(Loose.class).encode(price))
        .hasMessageContaining("Declare it as a BigDecimal");
    ByRecord rooms =
        new ByRecord(Map.of(new Invited(Set.of()), "a", new Invited(Set.of("g")), "b"));
    assertThatThrownBy(() -> JsonCodec.of(ByRecord.class).encode(rooms))
        .hasMessageContainingAll("a list of entries", "rooms");
  }
}
