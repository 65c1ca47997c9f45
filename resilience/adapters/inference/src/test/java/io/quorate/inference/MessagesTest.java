package io.quorate.inference;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.scale.Scale;
import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests the parser and the writer without sockets. */
class MessagesTest {
  private static final int LIMIT = 1 << 20;

  private static InferenceHttpBody json(String text) {
    byte[] bytes = text.replace('\'', '"').getBytes(StandardCharsets.UTF_8);
    return new InferenceHttpBody(bytes, bytes.length, -1);
  }

  private static InferenceMessage read(InferenceHttpBody body) {
    return InferenceMessageReader.request(body, LIMIT, bytes -> {});
  }

  private static Tensor input(String fields) {
    return read(json("{'inputs':[{" + fields + ",'name':'age'}]}")).tensors().get("age");
  }

  @Test
  void a_request_has_the_bytes_that_tritonclient_sends() {
    // From generate_request_body of tritonclient 2.46.0.
    byte[] head =
        json("{'inputs':[{'name':'x','shape':[1,2],'datatype':'FP32','parameters':{'binary_data_size':8}},"
                 + "{'name':'z','shape':[1],'datatype':'BYTES','parameters':{'binary_data_size':6}}],"
                 + "'parameters':{'timeout':5000,'binary_data_output':true}}")
            .bytes();
    Tensors inputs =
        Tensors.of("x", Tensor.row(1, -2)).with("z", Tensor.of(new String[] {"hi"}, 1));
    InferenceHttpBody body = InferenceMessageWriter.request(inputs, true, 5000);

    assertThat(body.jsonLength()).isEqualTo(head.length);
    assertThat(HexFormat.of().formatHex(body.bytes()))
        .isEqualTo(HexFormat.of().formatHex(head) + "0000803f000000c0020000006869");
  }

  @Test
  void data_may_be_flat_or_nested_and_may_precede_its_shape() {
    for (String data : List.of("[1,2,3,4]", "[[1,2],[3,4]]")) {
      assertThat(input("'data':" + data + ",'shape':[2,2],'datatype':'FP32'").floats())
          .containsExactly(1, 2, 3, 4);
      assertThat(input("'shape':[2,2],'datatype':'FP32','data':" + data).floats())
          .containsExactly(1, 2, 3, 4);
    }
    assertThat(input("'shape':[],'datatype':'FP32','data':[7]").floats()).containsExactly(7);
    assertThat(input("'shape':[0,2],'datatype':'FP32','data':[]").floats()).isEmpty();
  }

  @Test
  void a_wrong_shape_type_or_length_gets_status_400_and_names_the_input() {
    for (String fields :
        List.of(
            "'shape':[3],'datatype':'BOOL','data':[true]",
            "'shape':[1],'datatype':'FP32','data':[1,2]",
            "'shape':[2,2],'datatype':'FP32','data':[[1,2,3],[4]]",
            "'shape':[2,2],'datatype':'FP32','data':[[1,2],3,4]",
            "'shape':[-1],'datatype':'FP32','data':[1]",
            "'shape':[2000000000],'datatype':'FP64','data':[1]",
            "'shape':[4294967296,4294967296,0],'datatype':'FP32','data':[]",
            "'shape':[1],'datatype':'FLOAT','data':[1]",
            "'shape':[1],'datatype':'INT8','data':[128]",
            "'shape':[1],'datatype':'UINT64','data':[-1]",
            "'shape':[1],'datatype':'INT32','data':[1.5]",
            "'shape':[1],'datatype':'FP16','data':[70000]",
            "'shape':[1],'datatype':'FP32','data':['1']",
            "'shape':[1],'datatype':'BYTES','data':[null]",
            "'shape':[1],'datatype':'FP32','data':[1],'datatype':'INT32'",
            "'shape':[1],'datatype':'FP32','parameters':{'binary_data_size':4}",
            "'shape':[1],'datatype':'FP32'")) {
      assertThatThrownBy(() -> input(fields), fields)
          .isInstanceOfSatisfying(StatusException.class, e -> assertThat(e.status).isEqualTo(400))
          .hasMessageStartingWith("input age: ");
    }
  }

  @Test
  void a_response_with_infinity_is_valid_json() {
    Tensors row = Tensors.of("y", Tensor.row(1, Float.NEGATIVE_INFINITY, Float.NaN));
    InferenceHttpBody body =
        InferenceMessageWriter.response(
            "m", "1", read(InferenceMessageWriter.request(row, false, 0)), row);

    assertThat(new String(body.bytes(), StandardCharsets.UTF_8))
        .contains("[1.0,\"-Infinity\",\"NaN\"]");
    assertThat(InferenceMessageReader.response(body, LIMIT).tensors().get("y").floats())
        .isEqualTo(row.get("y").floats());
  }

  @Test
  void deep_nesting_is_refused() {
    assertThatThrownBy(() -> read(json("{'other':" + "[".repeat(100_000))))
        .isInstanceOf(StatusException.class)
        .hasMessageContaining("depth");
  }

  @Test
  void every_half_float_survives_the_conversion_to_a_number() {
    for (Tensor.Type type : List.of(Tensor.Type.FP16, Tensor.Type.BF16)) {
      assertThat(
              IntStream.range(0, 1 << 16)
                  .filter(bits -> {
                    float value = HalfFloatConverter.value(type, (short) bits);
                    return !Float.isNaN(value)
                        && HalfFloatConverter.bits(type, value) != (short) bits;
                  }))
          .isEmpty();
    }
    assertThat(HalfFloatConverter.bits(Tensor.Type.FP16, 0.1)).isEqualTo((short) 0x2E66);
    assertThat(HalfFloatConverter.bits(Tensor.Type.FP16, 2049)).isEqualTo((short) 0x6800);
  }

  private static Tensors randomTensors(Random random) {
    TreeMap<String, Tensor> tensors = new TreeMap<>();
    for (int i = random.nextInt(3); i >= 0; i--) {
      Tensor.Type type = Tensor.Type.values()[random.nextInt(Tensor.Type.values().length)];
      long[] shape = random.longs(random.nextInt(4), 0, 4).toArray();
      int count = (int) Arrays.stream(shape).reduce(1, (a, b) -> a * b);
      Object values;
      if (type == Tensor.Type.BYTES) {
        values = random.ints(count, 0, 0x800).mapToObj(Character::toString).toArray(String[]::new);
      } else {
        byte[] bytes = new byte[count * BinaryTensorCodec.width(type)];
        for (int at = 0; at < bytes.length; at++) {
          // Without bit 6, no float is NaN, whose bits JSON does not keep.
          bytes[at] = (byte) (random.nextInt() & (type == Tensor.Type.BOOL ? 1 : 0xBF));
        }
        values = BinaryTensorCodec.read(type, count, ByteBuffer.wrap(bytes));
      }
      tensors.put("t" + i, Tensor.typed(type, values, shape));
    }
    return new Tensors(tensors);
  }

  @Test
  void random_tensors_survive_both_encodings() {
    Random random = new Random(1);
    for (int i = 0; i < 2_000; i++) {
      Tensors sent = randomTensors(random);
      Tensors received = read(InferenceMessageWriter.request(sent, i % 2 == 0, 0)).tensors();
      assertThat(InferenceMessageWriter.request(received, true, 0).bytes())
          .isEqualTo(InferenceMessageWriter.request(sent, true, 0).bytes());
    }
  }

  @Test
  void damaged_requests_are_parsed_or_refused_within_the_memory_limit() {
    fuzz(20_000);
  }

  @Test
  @Tag("campaign")
  void many_damaged_requests_are_parsed_or_refused() {
    fuzz(Scale.of(30_000, 200_000));
  }

  private static void fuzz(int requests) {
    List<String> pieces =
        List.of(
            "[",
            "]",
            "{",
            "}",
            ",",
            ":",
            "\"",
            "null",
            "-1",
            "0",
            "1e999",
            "NaN",
            "99999999999999999999",
            "65536,",
            "\"data\":[],",
            "\"shape\":[1],",
            "\"outputs\":[{\"name\":\"y\"}],",
            "\\ud800",
            "\0");
    Random random = new Random(2);
    int accepted = 0;
    for (int i = 0; i < requests; i++) {
      InferenceHttpBody valid =
          InferenceMessageWriter.request(randomTensors(random), random.nextBoolean(), 1);
      StringBuilder text =
          new StringBuilder(new String(valid.bytes(), StandardCharsets.ISO_8859_1));
      for (int edits = random.nextInt(3); edits >= 0 && text.length() > 0; edits--) {
        int at = random.nextInt(text.length());
        switch (random.nextInt(4)) {
          case 0 -> text.setCharAt(at, (char) random.nextInt(256));
          case 1 -> text.delete(at, at + random.nextInt(30));
          case 2 -> text.replace(at, at + 1, pieces.get(random.nextInt(pieces.size())));
          default -> text.insert(at, pieces.get(random.nextInt(pieces.size())));
        }
      }
      byte[] bytes = text.toString().getBytes(StandardCharsets.ISO_8859_1);
      int moved = random.nextBoolean() ? bytes.length - valid.length() : 0;
      InferenceHttpBody damaged =
          new InferenceHttpBody(
              bytes, bytes.length, valid.jsonLength() < 0 ? -1 : valid.jsonLength() + moved);
      AtomicLong reserved = new AtomicLong();
      try {
        InferenceMessageReader.request(damaged, LIMIT, reserved::addAndGet);
        accepted++;
      } catch (StatusException refused) {
        assertThat(refused.status).isIn(400, 413);
      } catch (RuntimeException e) {
        throw new AssertionError("request " + i + ": " + text, e);
      }
      assertThat(reserved.get()).isLessThanOrEqualTo(LIMIT);
    }
    assertThat(accepted).isBetween(requests / 100, requests / 2);
  }

  @Test
  void a_response_that_is_too_long_as_json_gets_status_400() {
    InferenceJson.Content numbers =
        json -> {
          json.writeName("data");
          JsonTensorCodec.write(json, "y", Tensor.row(new float[10_000]));
        };

    assertThat(InferenceJson.response(50_000, numbers).length()).isGreaterThan(40_000);
    assertThatThrownBy(() -> InferenceJson.response(20_000, numbers))
        .isInstanceOfSatisfying(StatusException.class, e -> assertThat(e.status).isEqualTo(400))
        .hasMessageContaining("ask for binary data");
  }

  @Test
  void null_is_nan_among_floats_and_is_refused_among_integers() {
    for (String type : List.of("FP16", "BF16", "FP32", "FP64")) {
      Tensor ages = input("'shape':[2],'datatype':'" + type + "','data':[1,null]");
      assertThat(Tensors.of("age", ages).firstNonFinite()).contains("age has NaN at index 1");
    }
    assertThatThrownBy(() -> input("'shape':[1],'datatype':'INT32','data':[null]"))
        .hasMessageContaining("must be INT32, was null");
  }
}
