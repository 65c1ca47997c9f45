/** The identity that tells clusters with equal names apart. */
package io.quorate.core.identity;
