package io.quorate.spring;

import java.util.concurrent.CompletionStage;

/** Turns the results of an asynchronous method and of its fallback into stages. */
interface StageConverter {
  /** For methods that return a stage. */
  StageConverter IDENTITY =
      new StageConverter() {
        @Override
        public CompletionStage<Object> ofAttempt(Object result, MethodAttempt attempt) {
          return ofFallback(result);
        }

        @Override
        @SuppressWarnings("unchecked") // The stage is only read.
        public CompletionStage<Object> ofFallback(Object result) {
          return (CompletionStage<Object>) result;
        }
      };

  /** Converts the result of the method; {@code attempt} is null if it needs no supervision. */
  CompletionStage<Object> ofAttempt(Object result, MethodAttempt attempt);

  CompletionStage<Object> ofFallback(Object result);
}
