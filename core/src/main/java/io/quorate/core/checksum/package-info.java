/** Checksums, a hash function, and small files that end with a checksum. */
package io.quorate.core.checksum;
