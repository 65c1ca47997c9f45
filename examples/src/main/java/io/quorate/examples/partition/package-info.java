/**
 * Applies the same network partition to every kind of store, and shows the answers of both sides
 * during the partition and after it.
 */
package io.quorate.examples.partition;
