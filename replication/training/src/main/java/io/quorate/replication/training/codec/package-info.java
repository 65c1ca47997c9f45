/** The codecs created by {@link io.quorate.replication.training.GradientCodec}. Not exported. */
package io.quorate.replication.training.codec;
