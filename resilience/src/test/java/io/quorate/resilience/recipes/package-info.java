/**
 * Runs the recipes of the manual. Each block of the page appears here word for word, which {@link
 * io.quorate.resilience.recipes.RecipesPageTest} checks.
 */
package io.quorate.resilience.recipes;
