/**
 * Data-parallel training on workers that may be slow, crash, join and leave. {@link
 * io.quorate.replication.training.TrainingMaster} assigns work and keeps the parameters; {@link
 * io.quorate.replication.training.TrainingWorker} computes gradients. Work is divided into a fixed
 * number of logical shards whose sums are added in shard order, so the result does not depend on
 * the workers or their timing.
 */
package io.quorate.replication.training;
