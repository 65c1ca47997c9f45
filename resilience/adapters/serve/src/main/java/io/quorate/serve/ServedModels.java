package io.quorate.serve;

import io.quorate.inference.InferenceServer;
import io.quorate.inference.ModelSource;
import io.quorate.resilience.serving.Tensors;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * The models of this process, from a folder or from a cluster.
 *
 * @param ended completes after {@code closing}, and fails if the node stops by itself
 * @param advertising tells the cluster's callers the address of the HTTP port
 * @param leaving withdraws that address, and waits until the callers have noticed
 */
record ServedModels(
    ModelSource<Tensors, Tensors> source,
    CompletableFuture<Void> ended,
    Consumer<InferenceServer> advertising,
    Runnable leaving,
    Runnable closing) {}
