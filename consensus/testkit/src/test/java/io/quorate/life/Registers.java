package io.quorate.life;

import io.quorate.core.RefusedException;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.sim.History;
import io.quorate.core.sim.Register;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.random.RandomGenerator;

/** Reads and writes of a few keys, whose history must be linearizable within each era. */
final class Registers {
  private final Life life;
  private final History<Register.Input, Register.Output> history;
  private int written;
  private boolean checked;

  Registers(Life life) {
    this.life = life;
    this.history = History.in(life.simulation());
  }

  CompletableFuture<?> use(
      String store,
      RandomGenerator random,
      Function<String, CompletableFuture<Optional<String>>> read,
      BiFunction<String, String, CompletableFuture<?>> write) {
    int era = life.era();
    String key = "register-" + store + "-" + era;
    if (era % 2 == 1) {
      return read.apply(key);
    }
    Optional<String> value = random.nextBoolean() ? Optional.of("v" + written++) : Optional.empty();
    var call =
        history.invoke(
            store, value.isPresent() ? new Register.Write(key, value) : new Register.Read(key));
    CompletableFuture<Register.Output> result =
        value.isPresent()
            ? write.apply(key, value.get()).thenApply(done -> Register.Output.done())
            : read.apply(key).thenApply(Register.Output::found);
    return result.whenComplete((output, failure) -> {
      if (failure == null && life.era() == era) {
        call.returned(output);
      } else if (failure != null && FailureInspector.cause(failure) instanceof RefusedException) {
        call.hadNoEffect();
      }
    });
  }

  void check() {
    try {
      if (!checked) {
        history.check(Register.model());
        checked = true;
      }
    } catch (AssertionError e) {
      life.fail(Check.ORDER, e.getMessage().replaceAll("\\s+", " "));
    }
  }
}
