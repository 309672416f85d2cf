package dev.cairn.spring;

import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.apache.commons.logging.Log;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.boot.context.properties.ConfigurationPropertiesBean;
import org.springframework.boot.context.properties.ConfigurationPropertiesBindHandlerAdvisor;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.boot.context.properties.bind.BindHandler;
import org.springframework.boot.context.properties.bind.BindMethod;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.handler.IgnoreErrorsBindHandler;
import org.springframework.boot.context.properties.bind.handler.IgnoreTopLevelConverterNotFoundBindHandler;
import org.springframework.boot.context.properties.bind.handler.NoUnboundElementsBindHandler;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.boot.context.properties.source.UnboundElementsSourceFilter;
import org.springframework.boot.validation.MessageInterpolatorFactory;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.ResolvableType;
import org.springframework.util.ClassUtils;
import org.springframework.validation.BeanPropertyBindingResult;
import org.springframework.validation.ObjectError;
import org.springframework.validation.Validator;
import org.springframework.validation.annotation.Validated;
import org.springframework.validation.beanvalidation.LocalValidatorFactoryBean;

/**
 * Binds and validates a trial object for each {@code @ConfigurationProperties} bean that a release
 * concerns.
 */
final class PropertiesBeans {
  private final ConfigurableApplicationContext context;
  private final Map<String, Map<ConfigurationPropertyName, Object>> originalsByBean =
      new HashMap<>();
  private final Log log;
  private Validator constraints;

  PropertiesBeans(ConfigurableApplicationContext context, Log log) {
    this.context = context;
    this.log = log;
  }

  void plan(Change change, Plan plan) {
    for (BeanWatch.Noted noted : context.getBean(BeanWatch.class).propertiesBeans()) {
      Set<String> keys = change.keysAt(prefixOf(noted.bean()));
      plan.noteReader(noted.bean().getName(), keys);
      if (!keys.isEmpty()) {
        plan(noted, keys, change, plan);
      }
    }
  }

  private void plan(BeanWatch.Noted noted, Set<String> keys, Change change, Plan plan) {
    ConfigurationPropertiesBean bean = noted.bean();
    String name = bean.getName();
    Object before;
    try {
      before = bindAndValidate(noted, change.before);
    } catch (RuntimeException error) {
      log.warn(
          "Cannot check "
              + keys
              + ", because a copy of the bean "
              + name
              + " refuses even the running values: "
              + error.getClass().getName());
      plan.needsRestart(keys);
      return;
    }
    Object after = bindAndValidate(noted, change.after);
    // Ask for it again, because Spring's own refresh can replace the object behind a proxy.
    Object shown = context.isSingleton(name) ? context.getBean(name) : bean.getInstance();
    Object live = Objects.requireNonNullElse(AopProxyUtils.getSingletonTarget(shown), shown);
    boolean needsRestart = live instanceof Map || live instanceof Collection;
    if (noted.defaults() == null) {
      context
          .getBeanProvider(LiveValues.class)
          .getIfAvailable(LiveValues::new)
          .plan(name, after, keys, plan);
      needsRestart = context.getBeanFactory().getDependentBeans(name).length > 0;
    } else if (context.isSingleton(name)) {
      Setters setters =
          new Setters(
              change, plan, originalsByBean.computeIfAbsent(name, unused -> new HashMap<>()));
      Set<String> bound =
          InitMethods.planAround(
              () -> setters.plan(prefixOf(bean), live, before, after), live, plan);
      // Boot reads most of its own settings once, such as server.port. Other keys below the same
      // prefix belong to another bean, as those of Hikari do.
      if (live.getClass().getName().startsWith("org.springframework.boot.")) {
        plan.needsRestart(bound);
      }
      StaticSetters.namesIn(after.getClass(), prefixOf(bean))
          .forEach(each -> plan.needsRestart(change.keysAt(each)));
    }
    if (needsRestart) {
      plan.needsRestart(keys);
    }
  }

  private Object bindAndValidate(BeanWatch.Noted noted, Change.Side side) {
    ConfigurationPropertiesBean bean = noted.bean();
    ResolvableType type = bean.asBindTarget().getType();
    // The class of a @Configuration bean is a generated subclass.
    if (type.toClass() != ClassUtils.getUserClass(type.toClass())) {
      type = type.getSuperType();
    }
    Bindable<Object> target =
        Bindable.of(type).withAnnotations(bean.asBindTarget().getAnnotations());
    Object trial;
    if (noted.defaults() == null) {
      trial =
          side.binder()
              .bindOrCreate(
                  prefixOf(bean), target.withBindMethod(BindMethod.VALUE_OBJECT), handlerFor(bean));
    } else {
      trial = noted.defaults().newTrial();
      side.binder()
          .bind(
              prefixOf(bean),
              target.withExistingValue(trial),
              new StaticSetters(
                  handlerFor(bean), StaticSetters.namesIn(trial.getClass(), prefixOf(bean))));
    }
    List<ObjectError> errors = violations(bean, trial);
    if (!errors.isEmpty()) {
      throw new IllegalArgumentException(Reasons.ofViolations(errors));
    }
    return trial;
  }

  private BindHandler handlerFor(ConfigurationPropertiesBean bean) {
    BindHandler handler = new IgnoreTopLevelConverterNotFoundBindHandler();
    if (bean.getAnnotation().ignoreInvalidFields()) {
      handler = new IgnoreErrorsBindHandler(handler);
    }
    if (!bean.getAnnotation().ignoreUnknownFields()) {
      handler = new NoUnboundElementsBindHandler(handler, new UnboundElementsSourceFilter());
    }
    for (var advisor :
        context
            .getBeanProvider(ConfigurationPropertiesBindHandlerAdvisor.class)
            .orderedStream()
            .toList()) {
      handler = advisor.apply(handler);
    }
    return handler;
  }

  private List<ObjectError> violations(ConfigurationPropertiesBean bean, Object trial) {
    List<Validator> validators = new ArrayList<>();
    if (context.containsBean(EnableConfigurationProperties.VALIDATOR_BEAN_NAME)) {
      validators.add(
          context.getBean(EnableConfigurationProperties.VALIDATOR_BEAN_NAME, Validator.class));
    }
    if (bean.asBindTarget().getAnnotation(Validated.class) != null
        && ClassUtils.isPresent("jakarta.validation.Validator", context.getClassLoader())) {
      constraints = constraints == null ? Constraints.validator(context) : constraints;
      validators.add(constraints);
    }
    if (trial instanceof Validator own) {
      validators.add(own);
    }
    BeanPropertyBindingResult result =
        new BeanPropertyBindingResult(trial, bean.getAnnotation().prefix());
    validators.stream()
        .filter(each -> each.supports(trial.getClass()))
        .forEach(each -> each.validate(trial, result));
    return result.getAllErrors();
  }

  private static ConfigurationPropertyName prefixOf(ConfigurationPropertiesBean bean) {
    return ConfigurationPropertyName.of(bean.getAnnotation().prefix());
  }

  /** This class loads only if the application has Jakarta Validation. */
  private static final class Constraints {
    static Validator validator(ConfigurableApplicationContext context) {
      LocalValidatorFactoryBean validator = new LocalValidatorFactoryBean();
      validator.setApplicationContext(context);
      validator.setMessageInterpolator(new MessageInterpolatorFactory(context).getObject());
      validator.afterPropertiesSet();
      return validator;
    }
  }
}
