/**
 * The drivers: {@link io.quorate.replication.training.node.MasterDriver} leads a job, {@link
 * io.quorate.replication.training.node.WorkerDriver} works for it. Not exported.
 */
package io.quorate.replication.training.node;
