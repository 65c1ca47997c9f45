package io.quorate.examples.systems;

import io.quorate.core.pubsub.MessageBus;
import io.quorate.replication.quorum.KeyValue;
import io.quorate.resilience.SecondLevel;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * The systems on which the service depends. Regions and their clients use only these interfaces.
 */
interface BackingSystems extends AutoCloseable {
  /** The topic that carries new models to all regions. */
  String MODELS = "models";

  /** A replica of the model; several are behind a balancer. */
  interface Replica extends AutoCloseable {
    /** Returns the score of each page for a user; {@code visited} has a 1 for each visited page. */
    CompletableFuture<float[]> scores(float[] visited);

    /** Switches to another model without failing any request. */
    CompletableFuture<?> load(RecommendationModel model);

    @Override
    void close();
  }

  /** A component that can be killed and restarted. */
  interface Part {
    String name();

    void kill();

    /** Completes once the component serves again. */
    void restart() throws Exception;
  }

  /** The pages that each user has visited. */
  KeyValue<String, String> profiles();

  /** The shared cache of recommendations; if empty, each region has only its own memory. */
  Optional<SecondLevel<String, RecommendedPages>> shared();

  /** The message bus, which has the topic {@link #MODELS}. */
  MessageBus bus();

  Replica replica(String name, RecommendationModel model);

  /** Returns a selector that sends clients to {@code regions}, and avoids a region that is down. */
  RegionSelector door(List<RegionService> regions);

  /** The servers of these systems; empty if everything is in this process. */
  List<Part> servers();

  @Override
  void close();
}
