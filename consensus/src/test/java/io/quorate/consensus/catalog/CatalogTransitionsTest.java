package io.quorate.consensus.catalog;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import io.quorate.core.catalog.Catalog;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.catalog.JobRecord;
import io.quorate.core.catalog.Phase;
import io.quorate.core.catalog.Spec;
import io.quorate.core.codec.Codec;
import io.quorate.core.codec.MalformedException;
import java.util.HexFormat;
import java.util.Optional;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class CatalogTransitionsTest {
  private static final NodeId A = NodeId.of("a");
  private static final ComponentId ID = ComponentId.parse("q/x");
  private static final Spec SPEC =
      Spec.of(Spec.Data.LOCAL).withFormat("f").withDirectories("d").withValues("v");
  private static final Catalog.Entry FIRST = CatalogTransitions.declared(Optional.empty(), SPEC, A);

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          # stored | node | format | result        | refusal
          ACTIVE   | b | f  | 1 ACTIVE [a, b]   | ''
          ACTIVE   | b | '' | 1 ACTIVE [a, b]   | ''
          ACTIVE   | b | g  | 1 ACTIVE [a]      | q/x has the format "f", but was opened with "g"
          DROPPING | b | f  | 1 DROPPING [a, b] | q/x was dropped
          DROPPED  | a | f  | 1 DROPPED [a]     | q/x was dropped
          DROPPED  | b | g  | 2 CREATING [b]    | ''
          """)
  void a_declaration_joins_an_entry_or_is_refused_by_name(
      Phase stored, String node, String format, String result, String refusal) {
    Catalog.Entry next =
        CatalogTransitions.declared(
            Optional.of(CatalogTransitions.in(stored, FIRST)),
            SPEC.withFormat(format),
            NodeId.of(node));

    assertThat(next.generation() + " " + next.phase() + " " + next.holders()).isEqualTo(result);
    assertThat(
            CatalogTransitions.refusal(ID, SPEC.withFormat(format), next)
                .orElse("")
                .replaceFirst(";.*", ""))
        .isEqualTo(refusal);
  }

  @Test
  void stored_forms_keep_their_bytes_and_damage_is_refused_or_read_consistently() {
    check(CatalogCodec.ENTRY, FIRST, "010100020166010164010176010161");
    check(CatalogCodec.JOB, new JobRecord(Phase.FAILED, new byte[] {7}), "01030107");
    check(
        CatalogCodec.RECEIPT, new RemovalReceipt(A, ID, Optional.of("z")), "01016103712f7801017a");
  }

  private static <T> void check(Codec<T> codec, T value, String hex) {
    assertThat(HexFormat.of().formatHex(codec.encode(value))).isEqualTo(hex);
    assertThat(codec.decode(codec.encode(value))).isEqualTo(value);
    SplittableRandom random = new SplittableRandom(1);
    int refused = 0;
    for (int round = 0; round < 2_000; round++) {
      byte[] bytes = codec.encode(value);
      bytes[random.nextInt(bytes.length)] = (byte) random.nextInt();
      try {
        T read = codec.decode(bytes);
        assertThat(codec.decode(codec.encode(read))).isEqualTo(read);
      } catch (MalformedException e) {
        refused++;
      }
    }
    assertThat(refused).isPositive();
  }
}
