/** The storage of the catalog, and the pure rules that reconcile a cluster with it. */
package io.quorate.consensus.catalog;
