/**
 * Durable checkpoints of training state. A {@link
 * io.quorate.replication.checkpoint.CheckpointStore} saves the shards of a step atomically,
 * verifies them when it loads, falls back to the newest intact checkpoint, and keeps copies on
 * peers.
 */
package io.quorate.replication.checkpoint;
