package io.quorate.spring;

import io.quorate.core.codec.Codec;
import io.quorate.jackson.JsonCodec;
import java.lang.reflect.Type;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.core.ResolvableType;
import org.springframework.util.ClassUtils;
import tools.jackson.core.type.TypeReference;

/**
 * Chooses the codec of a topic's values. A {@code Codec} bean counts only if the topic names it, so
 * a new bean for a store cannot change the format of messages.
 */
final class TopicCodecResolver {
  private TopicCodecResolver() {}

  /** Throws an {@link IllegalArgumentException} with the remedy if no codec fits {@code type}. */
  static Codec<?> resolve(TopicDeclaration topic, Type type, BeanFactory beans) {
    String key = TopicDeclaration.keyOf(topic.name()) + ".codec";
    if (topic.codec().isPresent()) {
      return named(key, topic.codec().get(), type, beans);
    } else if (type.equals(String.class)) {
      return Codec.STRING;
    } else if (type.equals(byte[].class)) {
      return Codec.BYTES;
    } else if (!ClassUtils.isPresent(
        "io.quorate.jackson.JsonCodec", TopicCodecResolver.class.getClassLoader())) {
      throw new IllegalArgumentException(
          "%s needs a codec; add the dependency quorate-jackson, or name a Codec bean in %s"
              .formatted(type.getTypeName(), key));
    }
    return Json.codecOf(type);
  }

  private static Codec<?> named(String key, String bean, Type type, BeanFactory beans) {
    if (!beans.containsBean(bean) || !(beans.getBean(bean) instanceof Codec<?> codec)) {
      throw new IllegalArgumentException(key + " must name a Codec bean, was " + bean);
    }
    ResolvableType wanted =
        ResolvableType.forClassWithGenerics(Codec.class, ResolvableType.forType(type));
    // A bean that is registered without its type arguments gives no evidence against it.
    if (!beans.isTypeMatch(bean, wanted) && statesItsType(bean, beans)) {
      throw new IllegalArgumentException(
          "%s names the bean %s, which is no Codec<%s>; use the type of that codec"
              .formatted(key, bean, type.getTypeName()));
    }
    return codec;
  }

  private static boolean statesItsType(String bean, BeanFactory beans) {
    return beans instanceof ConfigurableListableBeanFactory declared
        && declared.containsBeanDefinition(bean)
        && declared
                .getMergedBeanDefinition(bean)
                .getResolvableType()
                .as(Codec.class)
                .resolveGeneric()
            != null;
  }

  /** A separate class, so that it is loaded only if Jackson is present. */
  private static final class Json {
    static Codec<?> codecOf(Type type) {
      if (type instanceof Class<?> plain) {
        return JsonCodec.of(plain);
      }
      return JsonCodec.of(
          new TypeReference<Object>() {
            @Override
            public Type getType() {
              return type;
            }
          });
    }
  }
}
