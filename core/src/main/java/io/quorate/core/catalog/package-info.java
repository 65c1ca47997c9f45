/** The agreed record of the nodes, stores and jobs of a cluster. */
@NullMarked
package io.quorate.core.catalog;

import org.jspecify.annotations.NullMarked;
