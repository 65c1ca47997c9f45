/**
 * The rows of one node, in memory and on its disk. {@link
 * io.quorate.replication.parameters.rows.RowServer} answers requests for them. Independent of
 * clocks and of other nodes. Not exported.
 */
package io.quorate.replication.parameters.rows;
