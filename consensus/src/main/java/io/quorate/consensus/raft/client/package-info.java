/**
 * Sends commands and questions to the members of a group: routing, retries and the formats of
 * requests. Not exported.
 */
package io.quorate.consensus.raft.client;
