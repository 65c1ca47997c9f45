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
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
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
import tools.jackson.databind.cfg.DateTimeFeature;
import tools.jackson.databind.cfg.MapperConfig;
import tools.jackson.databind.introspect.Annotated;
import tools.jackson.databind.introspect.AnnotationIntrospectorPair;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.module.SimpleModule;

/**
 * Writes values as JSON in UTF-8, and reads all remaining bytes as one value. Thread-safe.
 *
 * <p>Fields, map entries and the elements of sets are sorted, and absent fields are omitted, so
 * that equal values have equal bytes. A field that is declared as a linked set or map, or has a
 * comparator, is refused if that would change its order. Missing fields get their type's default.
 * Unknown fields are ignored, unless they look like the former name of a missing field. A
 * conditional write to a strong store keeps them.
 *
 * <p>As the value of a store or a typed topic, in a Raft group, and through {@link #forValues}, an
 * object also has its null fields, and is refused if it lacks any field and has an unknown one. A
 * direct call may be for a key, whose bytes must not change. It refuses only a missing number or
 * boolean, and logs a warning about another field.
 *
 * <p>Each value is read back when it is written. A value that would change is refused with an
 * {@link IllegalArgumentException} that names the type and the field.
 *
 * <p>Keeping unknown fields costs one more read if the store has not just read the replaced
 * version, or if the value exceeds 16 KiB.
 */
public final class JsonCodec<T> implements EvolvingCodec<T> {
  private static final Logger log = LoggerFactory.getLogger(JsonCodec.class);

  private final String typeName;
  private final BeanFieldRecorder beans = new BeanFieldRecorder();
  private final AtomicBoolean warned = new AtomicBoolean();
  private final JsonMapper mapper;
  private final ObjectReader reader;
  private final ObjectWriter writer;

  /** Reports unknown fields even for a class that ignores them. */
  private final ObjectReader inspector;

  private final Type type;
  private final Consumer<JsonMapper.Builder> settings;
  private final boolean hasAllFields;

  /** Null until a component has asked for it. Guarded by this. */
  private JsonCodec<T> withAllFields;

  private JsonCodec(Type type, Consumer<JsonMapper.Builder> settings, boolean hasAllFields) {
    this.type = type;
    this.settings = settings;
    this.hasAllFields = hasAllFields;
    JsonMapper.Builder builder =
        builder(hasAllFields ? JsonInclude.Include.ALWAYS : JsonInclude.Include.NON_ABSENT);
    settings.accept(builder);
    builder.addModule(new SimpleModule("quorate-bean-fields").setSerializerModifier(beans));
    this.mapper = builder.addHandler(new UnknownFieldCheck.Collector()).build();
    JavaType resolved = mapper.constructType(type);
    this.typeName = type.getTypeName();
    this.reader = mapper.readerFor(resolved);
    this.writer = mapper.writerFor(resolved);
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
    return new JsonCodec<>(type, settings, false);
  }

  /** Returns a codec for a generic type with further settings, the same on all nodes. */
  public static <T> Codec<T> of(TypeReference<T> type, Consumer<JsonMapper.Builder> settings) {
    return new JsonCodec<>(type.getType(), settings, false);
  }

  /**
   * Returns {@code json} in the form that stores use for values: it writes null fields, and refuses
   * every renamed field. Use it for values that you encode yourself, and never for keys.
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

  private static JsonMapper.Builder builder(JsonInclude.Include fields) {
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
        .changeDefaultPropertyInclusion(
            all -> JsonInclude.Value.construct(fields, JsonInclude.Include.ALWAYS))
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
      UnknownFieldCheck unknown = new UnknownFieldCheck(reader.getValueType().getRawClass());
      value = reader.withAttribute(UnknownFieldCheck.class, unknown).readValue(json);
      unknown.check(mapper, json, warned);
      if (!unknown.allNames.isEmpty()) {
        JsonNode stored = StoredJson.parse(mapper, json);
        StoredJson comparison = new StoredJson(typeName, unknown.allNames);
        comparison.requireNoRenaming(stored, knownPart(value), hasAllFields);
        if (!hasAllFields && !warned.get()) {
          warnOfRenaming(comparison, stored, value);
        }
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

  /** Without null fields, a renamed field looks like a new one beside a field that was null. */
  private void warnOfRenaming(StoredJson comparison, JsonNode stored, T value) {
    try {
      comparison.requireNoRenaming(stored, withAllFields().knownPart(value), true);
    } catch (MalformedException doubt) {
      if (!warned.getAndSet(true)) {
        log.warn(
            "field reads as null and may have been renamed; JsonCodec.forValues refuses it"
                + " reason={}",
            doubt.getMessage());
      }
    }
  }

  private JsonNode knownPart(T value) {
    return StoredJson.parse(mapper, writer.writeValueAsBytes(value));
  }

  /** For the stores of this library. */
  @Override
  public synchronized JsonCodec<T> withAllFields() {
    if (withAllFields == null) {
      withAllFields = hasAllFields ? this : new JsonCodec<>(type, settings, true);
    }
    return withAllFields;
  }

  /** For the stores of this library. */
  @Override
  public byte[] keepUnknownFields(byte[] former, byte[] next) {
    UnknownFieldCheck unknown = new UnknownFieldCheck(reader.getValueType().getRawClass());
    T value;
    try {
      value = inspector.withAttribute(UnknownFieldCheck.class, unknown).readValue(former);
    } catch (JacksonException otherType) {
      // The caller cannot have derived its value from this one, so it replaces the value on
      // purpose.
      return next;
    }
    if (unknown.allNames.isEmpty()) {
      return next;
    }
    JsonNode merged = StoredJson.parse(mapper, next);
    new StoredJson(typeName, unknown.allNames)
        .copyUnknownFields(StoredJson.parse(mapper, former), knownPart(value), merged);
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
