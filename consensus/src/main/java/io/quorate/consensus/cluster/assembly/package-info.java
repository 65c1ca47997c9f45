/** Builds a cluster from parts that a framework owns. Exported to the Spring adapter alone. */
package io.quorate.consensus.cluster.assembly;
