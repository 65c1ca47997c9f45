/** From a partitioned table to a served model, with the same program on every node. */
package io.quorate.examples.pipeline;
