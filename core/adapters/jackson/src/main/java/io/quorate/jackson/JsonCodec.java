package io.quorate.jackson;

import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import com.fasterxml.jackson.annotation.JsonInclude;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.codec.evolution.EvolvingCodec;
import java.lang.reflect.Type;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Consumer;
import tools.jackson.core.JacksonException;
import tools.jackson.core.StreamReadConstraints;
import tools.jackson.core.StreamWriteFeature;
import tools.jackson.core.json.JsonFactory;
import tools.jackson.core.type.TypeReference;
import tools.jackson.databind.AnnotationIntrospector;
import tools.jackson.databind.DeserializationFeature;
import tools.jackson.databind.JavaType;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.MapperFeature;
import tools.jackson.databind.ObjectReader;
import tools.jackson.databind.ObjectWriter;
import tools.jackson.databind.SerializationFeature;
import tools.jackson.databind.cfg.CoercionAction;
import tools.jackson.databind.cfg.CoercionInputShape;
import tools.jackson.databind.cfg.DateTimeFeature;
import tools.jackson.databind.cfg.MapperConfig;
import tools.jackson.databind.cfg.MutableCoercionConfig;
import tools.jackson.databind.exc.MismatchedInputException;
import tools.jackson.databind.introspect.Annotated;
import tools.jackson.databind.introspect.AnnotationIntrospectorPair;
import tools.jackson.databind.introspect.NopAnnotationIntrospector;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.module.SimpleModule;
import tools.jackson.databind.type.LogicalType;

/**
 * Writes values as JSON in UTF-8, and reads all remaining bytes as one value. Thread-safe.
 *
 * <p>Fields, map entries and the elements of sets are sorted, and absent fields are omitted, so
 * that equal values have equal bytes. A field that is declared as a linked set or map, or has a
 * comparator, is refused if that would change its order. Missing fields get their type's default.
 * Unknown fields are ignored, and a conditional write to a strong store keeps them. An object that
 * both lacks a field and has an unknown one is refused, since that field may have been renamed.
 *
 * <p>As the value of a store or a typed topic, in a Raft group, and through {@link #forValues}, an
 * object is written with all its fields, regardless of {@code @JsonInclude}, unless its class
 * cannot read them back. Older code can then read it after a field was added. Any other call may be
 * for a key, whose bytes must not change. Null fields stay omitted there, so an object is refused
 * only if the unknown field's value fits the type of a missing field. A field that gets both
 * another name and an incompatible type counts as one removed and one new field.
 *
 * <p>Each value is read back when it is written. A value that would change is refused with an
 * {@link IllegalArgumentException} that names the type and the field.
 *
 * <p>Keeping unknown fields costs one more read if the store has not just read the replaced
 * version, or if the value exceeds 16 KiB.
 */
public final class JsonCodec<T> implements EvolvingCodec<T> {
  private final String typeName;
  private final BeanFieldRecorder beans = new BeanFieldRecorder();
  private final AliasRecorder aliases = new AliasRecorder();
  private final JsonMapper mapper;
  private final ObjectReader reader;
  private final ObjectWriter writer;

  /** Reports unknown fields even for a class that ignores them. */
  private final ObjectReader inspector;

  /** Reads no number or boolean as a text. */
  private final ObjectReader exactReader;

  private final Type type;
  private final Consumer<JsonMapper.Builder> settings;

  /** The codec from which this one was derived to write all fields; otherwise null. */
  private final JsonCodec<T> sparse;

  /** Null until a component has asked for it. Guarded by this. */
  private JsonCodec<T> withAllFields;

  private JsonCodec(Type type, Consumer<JsonMapper.Builder> settings, JsonCodec<T> sparse) {
    this.type = type;
    this.settings = settings;
    this.sparse = sparse;
    JsonMapper.Builder builder = builder();
    settings.accept(builder);
    if (sparse != null) {
      builder.annotationIntrospector(
          AnnotationIntrospector.pair(
              new AllFieldsIntrospector(), builder.annotationIntrospector()));
    }
    builder.addModule(
        new SimpleModule("quorate-bean-fields")
            .setSerializerModifier(beans)
            .setDeserializerModifier(aliases));
    this.mapper = builder.addHandler(new UnknownFieldCollector()).build();
    JavaType resolved = mapper.constructType(type);
    this.typeName = type.getTypeName();
    this.reader = mapper.readerFor(resolved);
    this.writer = mapper.writerFor(resolved);
    this.exactReader =
        mapper
            .rebuild()
            .withCoercionConfig(LogicalType.Textual, JsonCodec::refuseScalars)
            .build()
            .readerFor(resolved);
    this.inspector =
        mapper
            .rebuild()
            .annotationIntrospector(
                new StrictIntrospector(mapper.deserializationConfig().getAnnotationIntrospector()))
            .build()
            .readerFor(resolved);
  }

  /** Returns a codec for a class without type parameters. */
  public static <T> Codec<T> of(Class<T> type) {
    return of(type, builder -> {});
  }

  /** Returns a codec for a generic type. */
  public static <T> Codec<T> of(TypeReference<T> type) {
    return of(type, builder -> {});
  }

  /**
   * Returns a codec with further settings, which must be the same on all nodes.
   *
   * @throws IllegalArgumentException if {@code type} has type parameters
   */
  public static <T> Codec<T> of(Class<T> type, Consumer<JsonMapper.Builder> settings) {
    if (type.getTypeParameters().length > 0) {
      throw new IllegalArgumentException(
          type.getName() + " is generic: pass a TypeReference with its type arguments");
    }
    return new JsonCodec<>(type, settings, null);
  }

  /** Returns a codec for a generic type with further settings, the same on all nodes. */
  public static <T> Codec<T> of(TypeReference<T> type, Consumer<JsonMapper.Builder> settings) {
    return new JsonCodec<>(type.getType(), settings, null);
  }

  /**
   * Returns {@code json} in the form that stores use for values: it writes null fields, so that
   * older code can tell a new field from a renamed one. Use it for values that you encode yourself
   * or through another codec, and never for keys.
   *
   * @param json a result of {@code of}
   * @since 0.5.0
   */
  public static <T> Codec<T> forValues(Codec<T> json) {
    if (!(json instanceof JsonCodec<T> own)) {
      throw new IllegalArgumentException("json must be a JsonCodec, was " + json);
    }
    return own.withAllFields();
  }

  private static JsonMapper.Builder builder() {
    // Jackson writes longer texts than it reads by default. Stores limit the size of values.
    StreamReadConstraints lengths =
        StreamReadConstraints.builder()
            .maxStringLength(Integer.MAX_VALUE)
            .maxNameLength(Integer.MAX_VALUE)
            .maxNumberLength(Integer.MAX_VALUE)
            .build();
    return JsonMapper.builder(JsonFactory.builder().streamReadConstraints(lengths).build())
        .addModule(SortingSetSerializer.module())
        .enable(MapperFeature.SORT_PROPERTIES_ALPHABETICALLY)
        .disable(MapperFeature.SORT_CREATOR_PROPERTIES_FIRST)
        .enable(SerializationFeature.ORDER_MAP_ENTRIES_BY_KEYS)
        .enable(SerializationFeature.FAIL_ON_ORDER_MAP_BY_INCOMPARABLE_KEY)
        // The JDK's text for some doubles differs between its versions.
        .enable(StreamWriteFeature.USE_FAST_DOUBLE_WRITER)
        .changeDefaultPropertyInclusion(all ->
            JsonInclude.Value.construct(JsonInclude.Include.NON_ABSENT, JsonInclude.Include.ALWAYS))
        .enable(DateTimeFeature.WRITE_DATES_WITH_ZONE_ID)
        .disable(DateTimeFeature.ADJUST_DATES_TO_CONTEXT_TIME_ZONE)
        .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
        .disable(DeserializationFeature.FAIL_ON_NULL_FOR_PRIMITIVES)
        .disable(DeserializationFeature.ACCEPT_FLOAT_AS_INT)
        .enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS);
  }

  @Override
  public void write(ByteWriter out, T value) {
    out.bytes(encode(value));
  }

  @Override
  public byte[] encode(T value) {
    try {
      return checkedJson(value);
    } catch (IllegalArgumentException refused) {
      if (sparse == null) {
        throw refused;
      }
      // A setter may refuse or change an explicit null, but is not called for an omitted field.
      return sparse.checkedJson(value);
    }
  }

  private byte[] checkedJson(T value) {
    try {
      byte[] json = writer.writeValueAsBytes(Objects.requireNonNull(value, "value"));
      requireSame(value, json);
      return json;
    } catch (JacksonException e) {
      throw new IllegalArgumentException(
          "cannot write " + typeName + " as JSON: " + reason(value, e), e);
    }
  }

  /** Jackson advises turning the sorting off, which would give equal keys different bytes. */
  private String reason(T value, JacksonException failure) {
    try {
      writer
          .without(SerializationFeature.FAIL_ON_ORDER_MAP_BY_INCOMPARABLE_KEY)
          .writeValueAsBytes(value);
    } catch (JacksonException otherCause) {
      return failure.getMessage();
    }
    return "a map has incomparable keys"
        + (failure.getPath().isEmpty() ? "" : " at " + failure.getPathReference())
        + ". Use strings, numbers or enums as keys, or a list of entries";
  }

  private void requireSame(T value, byte[] json) {
    T copy;
    try {
      copy = reader.readValue(json);
    } catch (JacksonException e) {
      throw new IllegalArgumentException(
          "cannot write "
              + typeName
              + " as JSON, since it could not be read again. A class needs a constructor that"
              + " Jackson can call, and an interface needs @JsonTypeInfo: "
              + e.getMessage(),
          e);
    }
    Optional<String> difference =
        new JsonRoundTripCheck(beans, mapper).difference(value, copy, reader::getValueType);
    if (difference.isPresent()) {
      throw new IllegalArgumentException("cannot write as JSON: " + typeName + difference.get());
    }
  }

  @Override
  public T read(ByteReader in) {
    T value;
    try {
      byte[] json = in.bytes(in.remaining());
      UnknownFieldCollector.Result<T> read = UnknownFieldCollector.read(reader, json);
      value = read.value();
      if (!read.unknownNames().isEmpty()) {
        JsonNode stored = StoredJson.parse(mapper, json);
        JsonNode known = withAllFields().knownPart(value);
        StoredJson comparison = new StoredJson(typeName, read.unknownNames());
        // Types need a trial only if the writer may have omitted the missing fields as nulls.
        boolean mayBeOmitted = sparse == null && !comparison.isOfAnotherType(stored, known);
        new RenamingCheck(comparison, aliases, () -> mayBeOmitted && isMismatched(stored))
            .check(stored, known);
      }
    } catch (JacksonException e) {
      MalformedException malformed =
          new MalformedException("cannot read " + typeName + " from JSON: " + e.getMessage());
      malformed.initCause(e);
      throw malformed;
    }
    if (value == null) {
      throw new MalformedException("cannot read " + typeName + " from JSON: the value is null");
    }
    return value;
  }

  private boolean isMismatched(JsonNode json) {
    try {
      exactReader.readValue(mapper.writeValueAsBytes(json));
      return false;
    } catch (JacksonException e) {
      // A constructor that refuses a combination of values says nothing about their types.
      return e instanceof MismatchedInputException;
    }
  }

  private static void refuseScalars(MutableCoercionConfig texts) {
    texts
        .setCoercion(CoercionInputShape.Integer, CoercionAction.Fail)
        .setCoercion(CoercionInputShape.Float, CoercionAction.Fail)
        .setCoercion(CoercionInputShape.Boolean, CoercionAction.Fail);
  }

  private JsonNode knownPart(T value) {
    return StoredJson.parse(mapper, writer.writeValueAsBytes(value));
  }

  /** For the stores of this library. */
  @Override
  public synchronized JsonCodec<T> withAllFields() {
    if (withAllFields == null) {
      withAllFields = sparse != null ? this : new JsonCodec<>(type, settings, this);
    }
    return withAllFields;
  }

  /** For the stores of this library. */
  @Override
  public byte[] keepUnknownFields(byte[] former, byte[] next) {
    UnknownFieldCollector.Result<T> read;
    try {
      read = UnknownFieldCollector.read(inspector, former);
    } catch (JacksonException otherType) {
      // The caller cannot have derived its value from this one, so it replaces the value on
      // purpose.
      return next;
    }
    if (read.unknownNames().isEmpty()) {
      return next;
    }
    JsonNode merged = StoredJson.parse(mapper, next);
    new StoredJson(typeName, read.unknownNames())
        .copyUnknownFields(StoredJson.parse(mapper, former), knownPart(read.value()), merged);
    return mapper.writeValueAsBytes(merged);
  }

  /** For the stores of this library. */
  @Override
  public boolean hidesKey(byte[] stored) {
    return new ChangedKeyDetector(mapper, reader.getValueType()).isOfEarlierForm(stored);
  }

  @Override
  public String toString() {
    return "JsonCodec of " + typeName;
  }

  /** Includes every field, whatever the annotations and settings say. */
  private static final class AllFieldsIntrospector extends NopAnnotationIntrospector {
    private static final long serialVersionUID = 1;

    @Override
    public JsonInclude.Value findPropertyInclusion(MapperConfig<?> config, Annotated annotated) {
      return JsonInclude.Value.empty().withValueInclusion(JsonInclude.Include.ALWAYS);
    }
  }

  /** Disregards {@code ignoreUnknown}, but not the names that a class declares as ignored. */
  private static final class StrictIntrospector extends AnnotationIntrospectorPair {
    private static final long serialVersionUID = 1;

    StrictIntrospector(AnnotationIntrospector plain) {
      super(plain, AnnotationIntrospector.nopInstance());
    }

    @Override
    public JsonIgnoreProperties.Value findPropertyIgnoralByName(
        MapperConfig<?> config, Annotated annotated) {
      JsonIgnoreProperties.Value declared = super.findPropertyIgnoralByName(config, annotated);
      return declared == null ? null : declared.withoutIgnoreUnknown();
    }
  }
}
