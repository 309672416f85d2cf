package dev.cairn.spring;

import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/**
 * Runs the init methods of a changed properties bean again, because they often derive values from
 * its properties.
 */
final class InitMethods {
  private InitMethods() {}

  /**
   * Adds them behind the steps of {@code setters}, and behind the undoing of those steps. Returns
   * the keys that the setters bind.
   */
  static Set<String> planAround(Supplier<Set<String>> setters, Object bean, Plan plan) {
    List<Method> inits = methodsOf(bean, "PostConstruct", "afterPropertiesSet");
    // Do not start a bean twice that must be stopped, or that belongs to Spring.
    boolean mayRunAgain =
        methodsOf(bean, "PreDestroy", "destroy|close|shutdown").isEmpty()
            && !bean.getClass().getName().startsWith("org.springframework.");
    List<Method> repeated = mayRunAgain ? inits : List.of();
    Runnable run = () -> repeated.forEach(method -> Setters.call(method, bean));
    plan.add(() -> {}, run);
    Set<String> bound = setters.get();
    plan.add(run, () -> {});
    if (repeated.size() < inits.size()) {
      plan.needsRestart(bound);
    }
    return bound;
  }

  /** Those of a superclass come first. */
  private static List<Method> methodsOf(Object bean, String annotation, String names) {
    List<Method> found = new ArrayList<>();
    for (Method method :
        ReflectionUtils.getUniqueDeclaredMethods(
            ClassUtils.getUserClass(bean), each -> each.getParameterCount() == 0)) {
      if (method.getName().matches(names)
          || Stream.of(method.getAnnotations())
              .anyMatch(each -> each.annotationType().getSimpleName().equals(annotation))) {
        found.add(0, method);
      }
    }
    return found;
  }
}
