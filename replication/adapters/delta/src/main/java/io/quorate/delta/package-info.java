/** Reads training data from Delta Lake tables. */
package io.quorate.delta;
