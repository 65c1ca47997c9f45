/** Keeps the fields that a newer program has stored, when an older program rewrites the value. */
package io.quorate.core.codec.evolution;
