/**
 * Item-based recommendations in three regions. Each answer states its age and its source: the
 * cache, the model, a stale answer, or the most popular items.
 */
package io.quorate.examples.recommender;
