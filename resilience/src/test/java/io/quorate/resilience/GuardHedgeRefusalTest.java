package io.quorate.resilience;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import org.junit.jupiter.api.Test;

/** A hedge never repeats a call that {@link Retry#ifNotSent} allows only once. */
class GuardHedgeRefusalTest {
  private final Guard hedging = Guard.named("a").hedge(Hedge.defaults()).build();

  @Test
  void one_guard_cannot_have_both() {
    assertThatIllegalArgumentException()
        .isThrownBy(Guard.named("orders").retry(Retry.ifNotSent(3)).hedge(Hedge.defaults())::build)
        .withMessageContainingAll("orders", "remove the hedge");
  }

  @Test
  void nested_guards_cannot_have_both() {
    Guard once = Guard.named("b").retry(Retry.ifNotSent(3)).build();

    assertThatIllegalArgumentException().isThrownBy(() -> hedging.around(once));
    assertThatIllegalArgumentException().isThrownBy(() -> once.around(hedging));
  }

  @Test
  void an_idempotent_call_may_be_hedged() {
    Guard twice = Guard.named("b").retry(Retry.idempotent(3)).hedge(Hedge.defaults()).build();

    assertThat(hedging.around(twice).name()).isEqualTo("a");
  }
}
