package io.quorate.jackson;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.annotation.JsonAlias;
import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import com.fasterxml.jackson.annotation.JsonInclude;
import io.quorate.core.codec.Codec;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.codec.evolution.EvolvingCodec;
import java.math.BigDecimal;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Values that another version of their class has written. */
class ChangedTypeTest {
  record Line(String item, long price) {}

  record Cart(String user, List<Line> lines, Map<String, Line> saved) {}

  record Aliased(String item, @JsonAlias("cents") long price) {}

  @JsonIgnoreProperties("cents")
  record Reduced(String item, long price) {}

  @JsonIgnoreProperties(ignoreUnknown = true)
  record Lenient(String item) {}

  private static final Line TEA = new Line("tea", 1);
  private static final Line MUG = new Line("mug", 2);
  private static final String CART =
      "{'lines':[{'gift':true,'item':'tea','price':1},{'item':'mug','price':2}],'user':'ada'}";

  private static byte[] json(String text) {
    return text.replace('\'', '"').getBytes(UTF_8);
  }

  private static <T> T read(Class<T> type, String text) {
    return JsonCodec.of(type).decode(json(text));
  }

  private static <T> String rewrite(Class<T> type, String former, T next) {
    EvolvingCodec<T> codec = (EvolvingCodec<T>) JsonCodec.of(type);
    return new String(codec.keepUnknownFields(json(former), codec.encode(next)), UTF_8)
        .replace('"', '\'');
  }

  @Test
  void a_renamed_number_is_refused_at_any_depth_until_an_annotation_explains_it() {
    String line = "{'cents':450,'item':'tea'}";
    assertThatThrownBy(() -> read(Line.class, line))
        .isInstanceOf(MalformedException.class)
        .hasMessageContainingAll(
            "price", "@JsonAlias(\"cents\")", "@JsonIgnoreProperties(\"cents\")");
    for (String cart : List.of("{'lines':[%s]}", "{'saved':{'a':%s}}")) {
      assertThatThrownBy(() -> read(Cart.class, cart.formatted(line)))
          .hasMessageContaining("@JsonAlias");
    }

    assertThat(read(Aliased.class, line)).isEqualTo(new Aliased("tea", 450));
    assertThat(read(Reduced.class, line)).isEqualTo(new Reduced("tea", 0));
  }

  record Offer(String text, BigDecimal price, Boolean open, Optional<String> note, Line line) {}

  @Test
  void a_direct_call_refuses_a_renamed_field_of_any_type() {
    String offer =
        "{'line':{'item':'tea','price':1},'note':'hot','open':true,'price':1.5,'text':'tea'}";
    assertThat(read(Offer.class, offer).line()).isEqualTo(TEA);

    for (String field : List.of("line", "item", "note", "open", "price", "text")) {
      assertThatThrownBy(() -> read(Offer.class, offer.replace("'" + field + "'", "'former'")))
          .isInstanceOf(MalformedException.class)
          .hasMessageContainingAll('"' + field + '"', "@JsonAlias(\"former\")");
    }
  }

  @Test
  void a_new_field_is_read_beside_omitted_ones_of_other_types_except_in_a_value() {
    String sale = "{'buyer':{'visits':3},'seller':{'tags':['new'],'verified':true}}";

    assertThat(read(Sale.class, sale)).isEqualTo(new Sale(new Buyer(null), new Seller(null)));
    assertThatThrownBy(() -> JsonCodec.forValues(JsonCodec.of(Sale.class)).decode(json(sale)))
        .hasMessageContaining("@JsonAlias(\"visits\")");
  }

  record Position(Double latitude, Double longitude) {
    Position {
      if ((latitude == null) != (longitude == null)) {
        throw new IllegalArgumentException("half a position");
      }
    }
  }

  @Test
  void fields_that_are_only_valid_together_are_refused_when_both_are_renamed() {
    assertThatThrownBy(() -> read(Position.class, "{'lat':1.5,'lon':2.5}"))
        .hasMessageContaining("@JsonAlias(\"lat\")");
  }

  record Single(long price) {}

  @Test
  void the_only_field_of_a_type_gets_the_same_remedy() {
    assertThatThrownBy(() -> read(Single.class, "{'cents':450}"))
        .hasMessageContaining("@JsonAlias(\"cents\")");
  }

  @Test
  void an_object_without_a_known_field_is_refused_if_its_class_has_a_primitive() {
    assertThatThrownBy(() -> read(Single.class, "{'name':'Ada'}"))
        .isInstanceOf(MalformedException.class)
        .hasMessageContainingAll("price", "name");
    assertThat(read(Buyer.class, "{'visits':3}")).isEqualTo(new Buyer(null));
  }

  @JsonIgnoreProperties("fax")
  record Contact(String email, @JsonAlias("tel") String phone, @JsonAlias("cart") Cart basket) {}

  @Test
  void an_annotation_explains_only_its_own_field() {
    for (String contact :
        List.of(
            "{'basket':null,'mail':'a@b','tel':null}",
            "{'basket':null,'fax':null,'mail':'a@b','phone':null}",
            "{'cart':{'mail':'a@b'},'email':null,'phone':null}")) {
      assertThatThrownBy(() -> read(Contact.class, contact))
          .hasMessageContaining("@JsonAlias(\"mail\")");
    }
    assertThat(read(Contact.class, "{'cart':{'user':'ada'},'email':null,'new':1,'tel':null}"))
        .isEqualTo(new Contact(null, null, new Cart("ada", null, null)));
  }

  record Seller(String email) {}

  record Buyer(@JsonAlias("mail") String email) {}

  record Sale(Buyer buyer, Seller seller) {}

  @Test
  void an_alias_does_not_explain_the_field_of_another_class() {
    assertThatThrownBy(() -> read(Sale.class, "{'buyer':{'mail':'a@b'},'seller':{'mail':'c@d'}}"))
        .hasMessageContaining("@JsonAlias(\"mail\")");
  }

  static final class Tagged {
    private List<String> tags;

    public List<String> getTags() {
      return tags;
    }

    public void setTags(List<String> tags) {
      this.tags = List.copyOf(tags);
    }
  }

  @Test
  void a_value_omits_its_nulls_if_a_setter_refuses_them() {
    assertThat(JsonCodec.forValues(JsonCodec.of(Tagged.class)).encode(new Tagged()))
        .isEqualTo(json("{}"));
  }

  @JsonInclude(JsonInclude.Include.NON_NULL)
  record Sparse(String name, String email) {}

  @JsonInclude(JsonInclude.Include.NON_NULL)
  record NewSparse(String name, String email, String nickname) {}

  @Test
  void a_class_that_omits_nulls_tells_a_renamed_field_from_a_new_one_and_keeps_its_keys() {
    Codec<Sparse> values = JsonCodec.forValues(JsonCodec.of(Sparse.class));
    Codec<NewSparse> newer = JsonCodec.of(NewSparse.class);
    NewSparse ada = new NewSparse("Ada", null, "Countess");

    assertThatThrownBy(() -> values.decode(json("{'mail':'a@b','name':'Ada'}")))
        .hasMessageContaining("@JsonAlias(\"mail\")");
    assertThat(values.decode(JsonCodec.forValues(newer).encode(ada)))
        .isEqualTo(new Sparse("Ada", null));
    assertThat(newer.encode(ada)).isEqualTo(json("{'name':'Ada','nickname':'Countess'}"));
  }

  @Test
  void added_and_removed_fields_that_cannot_be_a_renaming_are_read() {
    assertThat(read(Line.class, "{'item':'tea'}")).isEqualTo(new Line("tea", 0));
    assertThat(read(Line.class, "{'item':'tea','note':'hot'}")).isEqualTo(new Line("tea", 0));
    assertThat(read(Line.class, "{'item':'tea','price':0,'stock':3}"))
        .isEqualTo(new Line("tea", 0));
    assertThat(read(Aliased.class, "{'cents':0,'item':'tea','stock':3}"))
        .isEqualTo(new Aliased("tea", 0));
  }

  @Test
  void a_rewrite_keeps_unknown_fields_with_their_exact_numbers() {
    assertThat(rewrite(Line.class, "{'item':'tea','price':1,'tax':[-0.0,1.50]}", MUG))
        .isEqualTo("{'item':'mug','price':2,'tax':[-0.0,1.50]}");
    assertThat(rewrite(Lenient.class, "{'item':'tea','new':1}", new Lenient("mug")))
        .isEqualTo("{'item':'mug','new':1}");
    assertThat(
            rewrite(
                Cart.class,
                "{'saved':{'a':{'gift':true,'item':'tea','price':1},'b':{'gift':true,'price':1}}}",
                new Cart(null, null, Map.of("a", MUG))))
        .isEqualTo("{'saved':{'a':{'item':'mug','price':2,'gift':true}}}");
  }

  @Test
  void a_rewrite_drops_declared_fields_and_known_fields_that_became_null() {
    String former = "{'cents':450,'item':'tea'}";
    assertThat(rewrite(Aliased.class, former, new Aliased(null, 1))).isEqualTo("{'price':1}");
    assertThat(rewrite(Reduced.class, former, new Reduced(null, 1))).isEqualTo("{'price':1}");
  }

  @Test
  void unchanged_elements_keep_their_fields_when_others_are_added_moved_or_removed() {
    assertThat(rewrite(Cart.class, CART, new Cart("ada", List.of(new Line("pot", 3), TEA), null)))
        .contains("[{'item':'pot','price':3},{'item':'tea','price':1,'gift':true}]");
    assertThat(rewrite(Cart.class, CART, new Cart("ada", List.of(MUG), null)))
        .doesNotContain("gift");
  }

  @Test
  void a_changed_element_with_an_unknown_field_is_refused() {
    Cart next = new Cart("ada", List.of(new Line("tea", 5), MUG), null);

    assertThatThrownBy(() -> rewrite(Cart.class, CART, next))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("@JsonIgnoreProperties(\"gift\")");
  }

  @Test
  void an_unknown_field_that_is_null_prevents_no_change_of_a_list_element() {
    Cart changed = new Cart("ada", List.of(new Line("tea", 9), MUG), null);

    assertThat(rewrite(Cart.class, CART.replace("true", "null"), changed))
        .contains("{'item':'tea','price':9}");
  }
}
