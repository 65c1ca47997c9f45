package io.quorate.serve;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.core.transport.Address;
import io.quorate.core.transport.TransportOptions;
import io.quorate.inference.InferenceOptions;
import io.quorate.inference.InferenceServer;
import io.quorate.models.ModelRegistry;
import io.quorate.models.RegistryOptions;
import io.quorate.models.ReplicaOptions;
import io.quorate.resilience.serving.ServingOptions;
import io.quorate.resilience.serving.Tensors;
import java.io.IOException;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;

/** Starts a member or a replica of a cluster, and opens its registry. */
final class ClusterModelOpener {
  private ClusterModelOpener() {}

  static ServedModels open(
      NodeArguments node, InferenceOptions http, ServingOptions serving, ModelFormats formats)
      throws IOException {
    node.check();
    RegistryOptions all = RegistryOptions.defaults().withServing(serving);
    RegistryOptions options = node.servesNothing ? all.withServed(model -> false) : all;
    ModelRegistry.Loader<Tensors, Tensors> loader = files -> formats.open(files, node.allowsNan);
    return node.isReplica()
        ? replica(node, http, options, loader)
        : member(node, http, options, loader);
  }

  private static ServedModels replica(
      NodeArguments node,
      InferenceOptions http,
      RegistryOptions options,
      ModelRegistry.Loader<Tensors, Tensors> loader)
      throws IOException {
    Address listen = node.listen(http.address().getAddress());
    ReplicaOptions replica =
        node.replica()
            .withScratch(node.scratchParent())
            .withEnvironment(its ->
                node.environment(its.withListen(listen)).withMetrics(http.metrics().orElseThrow()));
    ModelRegistry<Tensors, Tensors> registry =
        ModelRegistry.remote(replica, loader, options, check(node.allowsNan));
    return new ServedModels(
        sourceOf(registry, node),
        registry.ended(),
        server -> registry.advertise(target(server, listen.host())),
        () -> registry.drain().join(),
        () -> registry.shutdown().join());
  }

  private static ServedModels member(
      NodeArguments node,
      InferenceOptions http,
      RegistryOptions options,
      ModelRegistry.Loader<Tensors, Tensors> loader) {
    ClusterOptions member =
        node.member().withEnvironment(its -> its.withMetrics(http.metrics().orElseThrow()));
    TransportOptions transport = member.environment().transport();
    String host = transport.advertise().orElse(transport.listen().host());
    Cluster cluster = Cluster.open(member);
    try {
      ModelRegistry<Tensors, Tensors> registry =
          ModelRegistry.open(cluster, loader, options, check(node.allowsNan));
      // A node that was removed, or whose files cannot be used, never becomes ready.
      CompletableFuture<Void> ended =
          cluster
              .ended()
              .applyToEither(cluster.ready().thenCompose(ready -> cluster.ended()), end -> end);
      if (node.servesNothing) {
        // A rollout stops the next member once this one is ready, so it must have rejoined by then.
        RegistrySource<Tensors, Tensors> source = RegistrySource.after(cluster.ready(), registry);
        return new ServedModels(source, ended, server -> {}, () -> {}, cluster::close);
      }
      return new ServedModels(
          sourceOf(registry, node),
          ended,
          server -> registry.advertise(target(server, host)),
          () -> registry.drain().join(),
          cluster::close);
    } catch (RuntimeException e) {
      cluster.close();
      throw e;
    }
  }

  private static RegistrySource<Tensors, Tensors> sourceOf(
      ModelRegistry<Tensors, Tensors> registry, NodeArguments node) {
    RegistrySource<Tensors, Tensors> source = RegistrySource.of(registry);
    return node.takesOutcomes ? source.withOutcomes() : source;
  }

  /** The URI for callers, with the node's host in place of a wildcard. */
  private static String target(InferenceServer server, String host) {
    return server.address().getAddress().isAnyLocalAddress()
        ? server.uri().getScheme() + "://" + new Address(host, server.address().getPort())
        : server.uri().toString();
  }

  static Predicate<Tensors> check(boolean allowsNan) {
    return answer -> {
      Optional<String> found = allowsNan ? Optional.empty() : answer.firstNonFinite();
      if (found.isPresent()) {
        throw new NonFiniteAnswerException(found.orElseThrow());
      }
      return true;
    };
  }
}
