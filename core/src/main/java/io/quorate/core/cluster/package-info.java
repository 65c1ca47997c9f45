/** The view that components have of their cluster. */
package io.quorate.core.cluster;
