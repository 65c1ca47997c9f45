package io.quorate.serve;

import io.quorate.inference.ModelSource;
import io.quorate.resilience.serving.Tensors;
import java.util.concurrent.CompletableFuture;

/**
 * The models of this process, from a folder or from a cluster.
 *
 * @param ended completes after {@code closing}, and fails if the node stops by itself
 */
record Models(
    ModelSource<Tensors, Tensors> source, CompletableFuture<Void> ended, Runnable closing) {}
