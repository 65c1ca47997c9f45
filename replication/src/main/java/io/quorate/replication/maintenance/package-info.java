/** Opens the stores of this module for a cluster, while the application has them closed. */
package io.quorate.replication.maintenance;
