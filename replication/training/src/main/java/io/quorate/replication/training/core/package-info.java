/**
 * The pure core: {@link io.quorate.replication.training.core.MasterCore} assigns the work of a job
 * and applies the results to its state. The computations are pure as well: {@link
 * io.quorate.replication.training.core.ShardComputer} on a worker, {@link
 * io.quorate.replication.training.core.StepReducer} on the master. Not exported.
 */
package io.quorate.replication.training.core;
