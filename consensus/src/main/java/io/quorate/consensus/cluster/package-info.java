/** The entry point: one node of a cluster, with stores, locks and topics on one list of members. */
package io.quorate.consensus.cluster;
