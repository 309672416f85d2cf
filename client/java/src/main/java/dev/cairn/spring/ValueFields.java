package dev.cairn.spring;

import dev.cairn.follow.Release;
import java.lang.reflect.Executable;
import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.regex.Pattern;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.aop.scope.ScopedObject;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.beans.factory.config.BeanExpressionContext;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.beans.factory.support.RootBeanDefinition;
import org.springframework.context.annotation.Bean;
import org.springframework.core.MethodParameter;
import org.springframework.core.convert.TypeDescriptor;
import org.springframework.core.env.Environment;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/**
 * Converts each {@code @Value} that a release changes. A bad one would otherwise strike at the next
 * start.
 */
record ValueFields(ConfigurableListableBeanFactory beans) {
  private static final Pattern KEY = Pattern.compile("\\$\\{([^:${}]+)");

  void check(Change change, Plan plan) {
    for (String name : beans.getBeanDefinitionNames()) {
      placesOf(name).stream()
          .filter(place -> place.hasAnnotation(Value.class))
          .forEach(place -> check(name, place, change, plan));
    }
  }

  /**
   * Converts a bean's secrets before Spring does at the start, because Spring would log a value
   * that fails.
   */
  void checkSecrets(String bean, Environment environment, Release release) {
    for (TypeDescriptor place : placesOf(bean)) {
      String text =
          place.hasAnnotation(Value.class)
              ? environment.resolvePlaceholders(place.getAnnotation(Value.class).value())
              : "";
      if (!text.isEmpty()
          && !text.contains("#{")
          && release.secretValues().anyMatch(text::contains)
          && !converts(text, place)) {
        throw new StartFailures.CannotStart(problemAt(place, text), "Correct the secret.");
      }
    }
  }

  /** Returns the bean's fields, and the parameters through which Spring can inject something. */
  List<TypeDescriptor> placesOf(String name) {
    List<TypeDescriptor> places = new ArrayList<>();
    BeanDefinition bean = beans.getMergedBeanDefinition(name);
    Class<?> shown = bean.isAbstract() ? null : beans.getType(name, false);
    if (shown == null || ScopedObject.class.isAssignableFrom(shown)) {
      return places;
    }
    Object instance = beans.containsSingleton(name) ? beans.getSingleton(name) : null;
    // A proxy hides the class that has the annotations.
    Class<?> type =
        ClassUtils.getUserClass(
            shown.isInstance(instance) ? AopProxyUtils.ultimateTargetClass(instance) : shown);
    try {
      Method factory =
          bean instanceof RootBeanDefinition root ? root.getResolvedFactoryMethod() : null;
      List<Executable> callees =
          new ArrayList<>(
              factory == null ? List.of(type.getDeclaredConstructors()) : List.of(factory));
      ReflectionUtils.doWithFields(type, field -> places.add(new TypeDescriptor(field)));
      ReflectionUtils.doWithMethods(
          type,
          callees::add,
          method -> method.getAnnotations().length > 0 && !method.isAnnotationPresent(Bean.class));
      for (Executable callee : callees) {
        for (int index = 0; index < callee.getParameterCount(); index++) {
          TypeDescriptor place = new TypeDescriptor(MethodParameter.forExecutable(callee, index));
          places.add(
              callee.isAnnotationPresent(Value.class)
                  ? new TypeDescriptor(place.getResolvableType(), null, callee.getAnnotations())
                  : place);
        }
      }
    } catch (IllegalStateException | LinkageError | TypeNotPresentException ignored) {
      // A library's class can refer to an optional library that is missing. Skip the rest of it.
    }
    return places;
  }

  private void check(String bean, TypeDescriptor place, Change change, Plan plan) {
    String expression = place.getAnnotation(Value.class).value();
    String before = change.before.resolve(expression);
    String after = change.after.resolve(expression);
    plan.noteReader(bean, Objects.equals(before, after) ? List.of() : keysOf(place));
    if (Objects.equals(before, after)) {
      return;
    }
    // If the running value fails too, Spring does not use this place, or fills it in another way.
    if (!converts(after, place) && converts(before, place)) {
      throw new IllegalArgumentException(problemAt(place, after));
    }
    // A lazy bean that does not exist yet will get the new value.
    if (beans.containsSingleton(bean)) {
      plan.needsRestart(keysOf(place));
    }
  }

  private static List<String> keysOf(TypeDescriptor place) {
    return keysIn(place.getAnnotation(Value.class).value());
  }

  static List<String> keysIn(String text) {
    return KEY.matcher(text).results().map(match -> match.group(1)).toList();
  }

  private static String problemAt(TypeDescriptor place, String text) {
    return String.join(" or ", keysOf(place))
        + (text == null ? " is missing" : " is not a valid " + place.getType().getSimpleName());
  }

  private boolean converts(String text, TypeDescriptor place) {
    if (text == null) {
      return false;
    }
    try {
      Object value =
          beans.getBeanExpressionResolver().evaluate(text, new BeanExpressionContext(beans, null));
      beans.getTypeConverter().convertIfNecessary(value, place.getType(), place);
      return true;
    } catch (RuntimeException error) {
      return false;
    }
  }
}
