/** Opens the embedding tables of ended jobs for a cluster. */
package io.quorate.replication.parameters.maintenance;
