/** Reads training data from Parquet files. */
package io.quorate.parquet;
