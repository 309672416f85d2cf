package dev.cairn.spring;

import java.lang.annotation.Annotation;
import java.lang.reflect.AnnotatedElement;
import java.util.HashSet;
import java.util.Set;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/** Finds the placeholders in annotations such as {@code @Scheduled}, which Spring resolves once. */
final class AnnotationKeys {
  private AnnotationKeys() {}

  static Set<String> of(ConfigurableListableBeanFactory beans) {
    Set<String> keys = new HashSet<>();
    for (String name : beans.getBeanDefinitionNames()) {
      try {
        Class<?> shown = beans.containsSingleton(name) ? beans.getType(name, false) : null;
        if (shown != null) {
          Class<?> type = ClassUtils.getUserClass(shown);
          add(type, keys);
          ReflectionUtils.doWithMethods(type, method -> add(method, keys));
        }
      } catch (RuntimeException | LinkageError ignored) {
        // A library's class can refer to an optional library that is missing. Skip the rest of it.
      }
    }
    return keys;
  }

  /** The text of an annotation has all its attributes, also those of nested ones. */
  private static void add(AnnotatedElement element, Set<String> keys) {
    for (Annotation annotation : element.getAnnotations()) {
      if (!(annotation instanceof Value)) {
        keys.addAll(ValueFields.keysIn(annotation.toString()));
      }
    }
  }
}
