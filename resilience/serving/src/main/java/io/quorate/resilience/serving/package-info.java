/**
 * Serves machine-learning models: requests are computed in batches, several models and versions
 * share a memory limit, and new versions are tried with a share of the users.
 *
 * <ul>
 *   <li>{@link io.quorate.resilience.serving.Model} is the interface that an adapter implements.
 *   <li>{@link io.quorate.resilience.serving.Batcher} computes the requests for one model.
 *   <li>{@link io.quorate.resilience.serving.ModelServer} loads, keeps and evicts many models.
 *   <li>{@link io.quorate.resilience.serving.Split} and {@link
 *       io.quorate.resilience.serving.SplitRouter} divide users between versions.
 * </ul>
 */
package io.quorate.resilience.serving;
