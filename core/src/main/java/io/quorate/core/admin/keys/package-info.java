/** Lets operators read and write the keys of a store; for the other modules only. */
package io.quorate.core.admin.keys;
