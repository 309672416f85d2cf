package dev.cairn.spring;

import org.apache.commons.logging.Log;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.support.BeanDefinitionRegistry;
import org.springframework.beans.factory.support.RootBeanDefinition;
import org.springframework.boot.ExitCodeEvent;
import org.springframework.boot.context.event.ApplicationEnvironmentPreparedEvent;
import org.springframework.boot.context.event.ApplicationFailedEvent;
import org.springframework.boot.context.event.ApplicationPreparedEvent;
import org.springframework.boot.context.event.ApplicationReadyEvent;
import org.springframework.context.ApplicationEvent;
import org.springframework.context.ApplicationListener;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.event.ContextClosedEvent;
import org.springframework.core.Ordered;
import org.springframework.core.env.ConfigurableEnvironment;

/** Tells {@link LiveConfig} how one run of an application begins and ends. */
final class ApplicationRun implements ApplicationListener<ApplicationEvent>, Ordered {
  /**
   * BootstrapRegistry cannot hold this, because it has another package in Boot 4. A bootstrap
   * context nests a second run.
   */
  private static final ThreadLocal<ApplicationRun> STARTING = new ThreadLocal<>();

  private ApplicationRun outer;
  private ConfigurableEnvironment environment;
  private volatile ConfigurableApplicationContext context;
  private volatile LiveConfig config;
  private volatile boolean exitsWithError;

  /** Returns null unless this thread is loading the configuration of a new run. */
  static ApplicationRun starting() {
    return STARTING.get();
  }

  LiveConfig open(CairnImport.Tenant tenant, Log log) {
    if (config != null) {
      throw new StartFailures.CannotStart(
          "The application imports two tenants from cairn.",
          "Import one, and share values through parents.");
    }
    config = new LiveConfig(tenant, log);
    config.load(environment);
    return config;
  }

  /** Runs first, so that the rollout hears of a shutdown before Eureka's client reports DOWN. */
  @Override
  public int getOrder() {
    return HIGHEST_PRECEDENCE;
  }

  @Override
  public void onApplicationEvent(ApplicationEvent event) {
    if (event instanceof ApplicationEnvironmentPreparedEvent prepared) {
      environment = prepared.getEnvironment();
      context = null;
      config = null;
      outer = STARTING.get();
      STARTING.set(this);
    } else if (STARTING.get() == this
        && (event instanceof ApplicationPreparedEvent || event instanceof ApplicationFailedEvent)) {
      STARTING.set(outer);
    }
    if (config != null) {
      tellConfig(event);
    }
  }

  /** Compares the contexts, because the events of child contexts arrive here too. */
  private void tellConfig(ApplicationEvent event) {
    if (event instanceof ApplicationPreparedEvent prepared && context == null) {
      context = prepared.getApplicationContext();
      context.getBeanFactory().registerSingleton("cairnLiveConfig", config);
      ((BeanDefinitionRegistry) context.getBeanFactory())
          .registerBeanDefinition(
              "cairnBeanWatch",
              new RootBeanDefinition(BeanWatch.class, () -> config.watchBeans(context)));
      SmartInitializingSingleton checks = () -> config.checkAtStart(context);
      ((BeanDefinitionRegistry) context.getBeanFactory())
          .registerBeanDefinition(
              "cairnChecksAtStart",
              new RootBeanDefinition(SmartInitializingSingleton.class, () -> checks));
    } else if (event instanceof ApplicationReadyEvent ready
        && ready.getApplicationContext() == context) {
      config.follow(context);
    } else if (event instanceof ApplicationFailedEvent failed
        && (context == null || failed.getApplicationContext() == context)) {
      config.fail(failed.getException());
    } else if (event instanceof ExitCodeEvent exit) {
      exitsWithError = exit.getExitCode() != 0;
    } else if (event instanceof ContextClosedEvent closed
        && closed.getApplicationContext() == context) {
      config.close(!exitsWithError);
    }
  }
}
