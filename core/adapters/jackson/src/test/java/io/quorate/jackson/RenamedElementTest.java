package io.quorate.jackson;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.annotation.JsonAlias;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.replication.Tag;
import io.quorate.replication.crdt.Actor;
import io.quorate.replication.crdt.LwwMap;
import io.quorate.replication.crdt.OrSet;
import org.junit.jupiter.api.Test;

/** Changed types of set elements and map keys, which omit their null fields. */
class RenamedElementTest {
  interface Named extends Comparable<Named> {
    String name();

    @Override
    default int compareTo(Named other) {
      return name().compareTo(other.name());
    }
  }

  record Guest(String name, String mail, String phone) implements Named {}

  record RenamedGuest(String name, String email, String phone) implements Named {}

  record AliasedGuest(String name, @JsonAlias("mail") String email, String phone)
      implements Named {}

  record NewGuest(String name, String mail, String phone, String nickname) implements Named {}

  private static final Actor ACTOR = new Actor(NodeId.of("a"), 1);
  private static final Guest ADA = new Guest("Ada", "ada@example.com", null);

  private static <E extends Named> Codec<OrSet<E>> sets(Class<E> type) {
    return OrSet.codec(JsonCodec.of(type));
  }

  private static <K extends Named> Codec<LwwMap<K, Long>> maps(Class<K> type) {
    return LwwMap.codec(JsonCodec.of(type), Codec.LONG);
  }

  @Test
  void a_renamed_field_of_an_element_is_refused_until_it_has_an_alias() {
    byte[] stored = sets(Guest.class).encode(OrSet.<Guest>empty().add(ACTOR, ADA));

    assertThat(stored)
        .asString(ISO_8859_1)
        .contains("{\"mail\":\"ada@example.com\",\"name\":\"Ada\"}");
    assertThatThrownBy(() -> sets(RenamedGuest.class).decode(stored))
        .hasMessageContaining("@JsonAlias(\"mail\")");
    assertThat(sets(AliasedGuest.class).decode(stored).elements())
        .containsExactly(new AliasedGuest("Ada", "ada@example.com", null));
  }

  @Test
  void a_renamed_field_of_a_key_is_refused() {
    Tag tag = new Tag(1, ACTOR.node(), 1);
    byte[] stored = maps(Guest.class).encode(LwwMap.<Guest, Long>empty().put(ADA, 1L, tag));

    assertThatThrownBy(() -> maps(RenamedGuest.class).decode(stored))
        .hasMessageContaining("@JsonAlias(\"mail\")");
  }

  private static Guest readByOlderCode(NewGuest guest) {
    byte[] stored = sets(NewGuest.class).encode(OrSet.<NewGuest>empty().add(ACTOR, guest));
    return sets(Guest.class).decode(stored).elements().getFirst();
  }

  @Test
  void older_code_reads_a_new_field_unless_it_is_set_beside_an_omitted_one_of_its_type() {
    assertThat(readByOlderCode(new NewGuest("Ada", ADA.mail(), null, null))).isEqualTo(ADA);
    assertThat(readByOlderCode(new NewGuest("Ada", "mail", "phone", "Countess")))
        .isEqualTo(new Guest("Ada", "mail", "phone"));
    assertThatThrownBy(() -> readByOlderCode(new NewGuest("Ada", "mail", null, "Countess")))
        .hasMessageContaining("If it is new, update this program");
  }
}
