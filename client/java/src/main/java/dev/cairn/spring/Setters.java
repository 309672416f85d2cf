package dev.cairn.spring;

import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.Collection;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;
import org.springframework.boot.context.properties.bind.DataObjectPropertyName;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.util.ReflectionUtils;
import org.springframework.util.StringUtils;

/**
 * Plans the setters that give a live bean the changed values of a trial object. All other
 * properties stay untouched.
 *
 * @param originals what the bean held before a release first set a property. Removing the key
 *     restores it.
 */
record Setters(Change change, Plan plan, Map<ConfigurationPropertyName, Object> originals) {
  /**
   * Like Boot's binder, this also uses accessors that are not public. Returns the changed keys for
   * which the bean has a property.
   */
  Set<String> plan(ConfigurationPropertyName prefix, Object live, Object before, Object after) {
    Set<String> withoutGetter = new HashSet<>();
    Set<String> planned = new HashSet<>();
    for (Method method :
        ReflectionUtils.getUniqueDeclaredMethods(after.getClass(), Setters::isAccessor)) {
      String property = method.getName().replaceFirst("get|set|is", "");
      ConfigurationPropertyName name =
          prefix.append(
              ConfigurationPropertyName.adapt(DataObjectPropertyName.toDashedForm(property), '.'));
      Set<String> keys = change.keysAt(name);
      if (method.getParameterCount() > 0) {
        withoutGetter.addAll(keys);
      } else if (planned.addAll(keys)) {
        Property accessors = new Property(live, property, method);
        planProperty(name, accessors, accessors.readFrom(before), accessors.readFrom(after));
      }
    }
    withoutGetter.removeAll(planned);
    plan.needsRestart(withoutGetter);
    planned.addAll(withoutGetter);
    return planned;
  }

  private void planProperty(
      ConfigurationPropertyName name, Property property, Object before, Object after) {
    Object live = property.readFrom(property.owner());
    if (isNestedBean(name, live)
        && before != null
        && after != null
        && after.getClass().isInstance(live)) {
      plan(name, live, before, after);
      return;
    }
    boolean wasSet = change.before.has(name);
    boolean isSet = change.after.has(name);
    if (!wasSet && !originals.containsKey(name)) {
      originals.put(name, live);
    }
    Object next =
        !isSet && originals.containsKey(name)
            ? originals.get(name)
            : merged(name, live, before, after);
    if (Objects.deepEquals(live, next) || (wasSet == isSet && Objects.deepEquals(before, after))) {
      return;
    }
    Consumer<Object> writer = property.writer(live);
    // Spring Cloud decrypts only at the start.
    if (writer == null || (next instanceof String text && text.startsWith("{cipher}"))) {
      plan.needsRestart(change.keysAt(name));
      return;
    }
    plan.add(() -> write(name, writer, next), () -> writer.accept(live));
  }

  private void write(ConfigurationPropertyName name, Consumer<Object> writer, Object value) {
    try {
      writer.accept(value);
    } catch (IllegalStateException sealed) {
      // The trial took this value, so it is valid. Hikari refuses a new URL in this way once its
      // pool runs.
      plan.needsRestart(change.keysAt(name));
    } catch (IllegalArgumentException | NullPointerException refused) {
      // A setter may refuse its own default, such as null. That must not block the abort of a
      // rollout.
      if (change.after.has(name)) {
        throw refused;
      }
      plan.needsRestart(change.keysAt(name));
    }
  }

  /**
   * A nested bean changes in place, because others may hold it. A converted or immutable value is
   * replaced.
   */
  private boolean isNestedBean(ConfigurationPropertyName name, Object value) {
    boolean isConverted =
        change.keysAt(name).stream()
            .anyMatch(key -> ConfigurationPropertyName.adapt(key, '.').equals(name));
    return !isConverted && Defaults.isMutableBean(value);
  }

  /** Compares the keys, because the beans in a map often have no {@code equals}. */
  private boolean isUntouched(ConfigurationPropertyName map, Object key, Object value) {
    ConfigurationPropertyName entry =
        map.append(ConfigurationPropertyName.adapt(key.toString(), '.'));
    return Defaults.isMutableBean(value)
        && change.after.has(entry)
        && change.keysAt(entry).isEmpty();
  }

  /**
   * Keeps the entries that the application itself has put into a map. Readers keep the old map
   * meanwhile.
   */
  private Object merged(ConfigurationPropertyName name, Object live, Object before, Object after) {
    if (!(live instanceof Map<?, ?> present
        && before instanceof Map<?, ?> old
        && after instanceof Map<?, ?> next)) {
      return after;
    }
    Map<Object, Object> all = new LinkedHashMap<>();
    next.forEach(
        (key, value) ->
            all.put(
                key,
                (Objects.equals(old.get(key), value) || isUntouched(name, key, value))
                        && present.containsKey(key)
                    ? present.get(key)
                    : value));
    present.forEach(
        (key, value) -> {
          if (!old.containsKey(key)) {
            all.putIfAbsent(key, value);
          }
        });
    if (all.equals(next)) {
      return next;
    }
    // Fill the trial's own map, because it has the type that the setter needs.
    @SuppressWarnings("unchecked")
    Map<Object, Object> typed = (Map<Object, Object>) next;
    try {
      typed.putAll(all);
      return typed;
    } catch (UnsupportedOperationException immutable) {
      return all;
    }
  }

  private record Property(Object owner, String name, Method getter) {
    /** Prefers the field, because a getter may add a fallback, which the setter must not get. */
    Object readFrom(Object bean) {
      Field field =
          ReflectionUtils.findField(
              bean.getClass(), StringUtils.uncapitalize(name), getter.getReturnType());
      return field != null && field.trySetAccessible()
          ? ReflectionUtils.getField(field, bean)
          : call(getter, bean);
    }

    /** Returns null if nothing can write the property. */
    Consumer<Object> writer(Object present) {
      Method setter =
          ReflectionUtils.findMethod(owner.getClass(), "set" + name, getter.getReturnType());
      if (setter != null) {
        return value -> call(setter, owner, value);
      }
      // Replace a collection that has only a getter, because a change in place would break its
      // readers.
      Field field = ReflectionUtils.findField(owner.getClass(), StringUtils.uncapitalize(name));
      boolean holdsIt =
          field != null
              && !Modifier.isStatic(field.getModifiers())
              && field.trySetAccessible()
              && ReflectionUtils.getField(field, owner) == present;
      return holdsIt && (present instanceof Map || present instanceof Collection)
          ? value -> ReflectionUtils.setField(field, owner, value)
          : null;
    }
  }

  private static boolean isAccessor(Method method) {
    int hidden = Modifier.PRIVATE | Modifier.PROTECTED | Modifier.STATIC;
    return (method.getModifiers() & hidden) == 0
        && ReflectionUtils.USER_DECLARED_METHODS.matches(method)
        && method.getParameterCount() <= 1
        && method.getName().matches(method.getParameterCount() == 0 ? "(get|is)\\w+" : "set\\w+");
  }

  static Object call(Method method, Object target, Object... arguments) {
    ReflectionUtils.makeAccessible(method);
    return ReflectionUtils.invokeMethod(method, target, arguments);
  }
}
