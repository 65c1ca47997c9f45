/**
 * Mutation tests for all modules: known bugs are injected into the sources one by one, and a test
 * must catch each.
 */
package io.quorate.core.mutation;
