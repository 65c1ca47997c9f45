package io.quorate.models;

import io.quorate.core.Metrics;
import io.quorate.core.Registration;
import io.quorate.core.future.FailureInspector;
import io.quorate.models.core.OutcomeTally;
import io.quorate.models.core.TrialId;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.ObjLongConsumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads the stored sums of the running trials on the elected member, for their judges, for
 * operators and for metrics. Owned by the scope.
 */
final class OutcomeMonitor {
  private static final Logger log = LoggerFactory.getLogger(ModelRegistry.class);
  private static final String COUNT = "model_outcomes";
  private static final String MEAN = "model_outcome_mean";

  /** One trial of one model. */
  record Key(String name, TrialId trial) {}

  private final RegistryContext context;
  private final OutcomeStore store;
  private final Set<Key> reading = new HashSet<>();

  /** Also read by other threads. */
  private final Map<Key, List<ModelResults.Outcomes>> summaries = new ConcurrentHashMap<>();

  OutcomeMonitor(RegistryContext context, OutcomeStore store) {
    this.context = context;
    this.store = store;
  }

  Registration measure(Metrics metrics) {
    metrics.describe(COUNT, "Outcomes of a version in a running trial; on the elected member.");
    metrics.describe(MEAN, "The mean of those outcomes.");
    return metrics.include(this::samples);
  }

  private Map<List<String>, Double> samples() {
    Map<List<String>, Double> samples = new HashMap<>();
    summaries.forEach((key, rows) -> {
      for (ModelResults.Outcomes row : rows) {
        String release = String.valueOf(row.release());
        Map.of(COUNT, (double) row.count(), MEAN, row.mean())
            .forEach((metric, value) ->
                samples.put(
                    List.of(
                        metric, "model", key.name, "version", row.version(), "release", release),
                    value));
      }
    });
    return samples;
  }

  /** Reads the sums of a trial, if it has any, and passes them on with the time in seconds. */
  void read(Key key, ObjLongConsumer<OutcomeTally> judge) {
    if (key.trial.stable().isEmpty() || !reading.add(key)) {
      return;
    }
    context
        .scope()
        .then(
            store.find(key.name, key.trial),
            (found, failure) -> {
              boolean isWanted = reading.remove(key);
              if (failure != null) {
                log.debug(
                    "outcomes not read name={} reason={}",
                    key.name,
                    FailureInspector.reason(failure));
              } else if (isWanted && found.isPresent()) {
                long wallSeconds = context.environment().clock().wallMillis() / 1_000;
                summaries.put(key, found.get().summaries(true, wallSeconds));
                judge.accept(found.get().tally(), wallSeconds);
              }
            });
  }

  void retain(Set<Key> running) {
    summaries.keySet().retainAll(running);
    reading.retainAll(running);
  }

  List<ModelResults.Outcomes> summaries(Key key) {
    return summaries.getOrDefault(key, List.of());
  }
}
