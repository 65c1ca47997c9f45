/** The roles of peers, and the grants of clients. */
package io.quorate.core.rights;
