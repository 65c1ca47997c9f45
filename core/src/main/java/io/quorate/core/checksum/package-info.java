/** Small files that end with a checksum. */
package io.quorate.core.checksum;
