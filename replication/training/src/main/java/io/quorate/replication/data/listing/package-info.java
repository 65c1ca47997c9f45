/** Decides which files of a folder belong to a table. */
package io.quorate.replication.data.listing;
