/** The agreed record of the nodes, stores and jobs of a cluster. */
package io.quorate.core.catalog;
