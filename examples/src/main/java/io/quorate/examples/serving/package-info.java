/**
 * Serves a model from replicas, with batches, bounded queues, reloads under load, a canary, crashes
 * and overload. {@link io.quorate.examples.serving.ModelReplica} is one replica, and {@link
 * io.quorate.examples.serving.Predictor} is the client.
 */
package io.quorate.examples.serving;
