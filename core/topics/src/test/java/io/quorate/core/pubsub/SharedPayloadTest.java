package io.quorate.core.pubsub;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import java.util.Arrays;
import org.junit.jupiter.api.Test;

class SharedPayloadTest {
  private static final String TEXT = "x".repeat(2_000);
  private static final Message MESSAGE = Message.of(TEXT).withKey("k");

  private final BrokerMessageCodec codec = new BrokerMessageCodec();

  private byte[] inArrayOf(int length) {
    ByteWriter out = new ByteWriter();
    codec.write(out, MESSAGE);
    return Arrays.copyOf(out.toByteArray(), length);
  }

  /** Changes the array, which no broker does, to see whether the message shares it. */
  private static boolean shares(Message message, byte[] array) {
    array[1_000]++;
    boolean shares = !message.equals(MESSAGE);
    array[1_000]--;
    return shares;
  }

  @Test
  void a_payload_shares_an_array_of_at_most_twice_its_size() {
    byte[] small = inArrayOf(4_000);
    byte[] large = inArrayOf(4_002);

    assertThat(shares(codec.readSharing(new ByteReader(small)), small)).isTrue();
    assertThat(shares(codec.readSharing(new ByteReader(large)), large)).isFalse();
  }

  @Test
  void a_shared_payload_reads_as_any_other_and_hands_out_no_shared_bytes() {
    byte[] array = inArrayOf(3_000);
    Message shared = codec.readSharing(new ByteReader(array));

    assertThat(shared.text()).isEqualTo(TEXT);
    assertThat(shared.payload().position()).isZero();
    assertThat(shared.payload().isReadOnly()).isTrue();
    assertThat(shared.bytes()).isEqualTo(MESSAGE.bytes());
    assertThat(shared.sizeBytes()).isEqualTo(MESSAGE.sizeBytes());
    assertThat(shared.unwrap()).isEqualTo(MESSAGE.bytes()).isSameAs(shared.unwrap());
    assertThat(shared).isEqualTo(MESSAGE).hasSameHashCodeAs(MESSAGE);
    assertThat(shares(shared, array)).isFalse();
  }
}
