/**
 * The optimizers created by {@link io.quorate.replication.training.Optimizer} and the schedules
 * created by {@link io.quorate.replication.training.RateSchedule}. Not exported.
 */
package io.quorate.replication.training.optimizer;
