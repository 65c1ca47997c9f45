package io.quorate.resilience.recipes;

import io.quorate.resilience.RateLimiterRegistry;
import java.util.function.UnaryOperator;

/** A limit for each tenant, by the cost of its calls. */
final class TenantRecipe {
  private final UnaryOperator<String> model;

  TenantRecipe(UnaryOperator<String> model) {
    this.model = model;
  }

  private final RateLimiterRegistry tokens = RateLimiterRegistry.perSecond("tokens", 1_000);

  /** Refuses a tenant that has used up its tokens, and says when to retry. */
  String complete(String tenant, String prompt) {
    tokens.limiter(tenant).acquire(prompt.split(" ").length);
    return model.apply(prompt);
  }
}
