/**
 * A classification task read from a CSV file, such as UCI's letter-recognition: a header, then a
 * label and features in each row.
 */
package io.quorate.examples.tabular;
