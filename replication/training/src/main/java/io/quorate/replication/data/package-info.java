/**
 * Training data that is too large for one machine: {@link io.quorate.replication.data.FileBatches}
 * reads many files as batches, with each example once per epoch, and after a crash continues with
 * exactly the next example.
 */
package io.quorate.replication.data;
