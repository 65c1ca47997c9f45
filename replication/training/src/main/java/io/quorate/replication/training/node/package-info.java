/**
 * The drivers: {@link io.quorate.replication.training.node.MasterDriver} leads a job, {@link
 * io.quorate.replication.training.node.WorkerDriver} works for it. Not exported.
 *
 * <p>Loggers have the names of the users' package, since settings of earlier releases refer to
 * them.
 */
package io.quorate.replication.training.node;
