/**
 * The steps that all components of this module take in a cluster: waiting until they are formed,
 * following the membership, and handing data over before a node leaves.
 */
package io.quorate.replication.cluster;
