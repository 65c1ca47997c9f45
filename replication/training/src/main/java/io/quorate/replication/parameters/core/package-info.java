/**
 * The pure core: {@link io.quorate.replication.parameters.core.SlotLeaderCore} assigns rows to
 * nodes. Also the shared settings of a job's nodes, and their messages. Not exported.
 */
package io.quorate.replication.parameters.core;
