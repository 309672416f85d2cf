package dev.cairn.spring;

import dev.cairn.follow.Release;
import java.net.SocketException;
import java.net.SocketTimeoutException;
import java.net.UnknownHostException;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.springframework.beans.TypeMismatchException;
import org.springframework.beans.factory.BeanCreationException;
import org.springframework.boot.context.properties.bind.BindException;
import org.springframework.boot.context.properties.bind.DataObjectPropertyName;
import org.springframework.boot.context.properties.bind.validation.BindValidationException;
import org.springframework.core.NestedExceptionUtils;
import org.springframework.core.convert.ConversionException;
import org.springframework.validation.FieldError;
import org.springframework.validation.ObjectError;

/** Words an error for the log and for the rollout, without any secret. */
final class Reasons {
  static final String MASK = "***";

  private Reasons() {}

  static String of(Throwable error, Release... releases) {
    return masked(describe(error), Stream.of(releases).flatMap(Release::secretValues).toList());
  }

  /** Also hides each part of six characters, because an error may quote one element of a list. */
  private static String masked(String text, List<String> secrets) {
    char[] shown = text.toCharArray();
    for (String secret : secrets) {
      int length = Math.min(secret.strip().length(), 6);
      for (int at = 0; at + length <= text.length(); at++) {
        if (secret.contains(text.substring(at, at + length))) {
          Arrays.fill(shown, at, at + length, '\0');
        }
      }
    }
    return new String(shown).replaceAll("\0+", MASK);
  }

  static boolean showsSecret(Throwable error, Release release) {
    StringBuilder all = new StringBuilder();
    for (Throwable cause : causes(error)) {
      all.append(cause.getMessage())
          .append(cause instanceof BindException binding ? binding.getProperty() : "");
    }
    return release.secretValues().anyMatch(secret -> all.indexOf(secret.strip()) >= 0);
  }

  static boolean isOfNetwork(Throwable error) {
    return causes(error).stream()
        .anyMatch(
            cause ->
                cause instanceof SocketException
                    || cause instanceof SocketTimeoutException
                    || cause instanceof UnknownHostException
                    || cause.getClass().getSimpleName().equals("PortInUseException"));
  }

  static List<Throwable> causes(Throwable error) {
    return Stream.iterate(error, Objects::nonNull, Throwable::getCause).limit(100).toList();
  }

  /** Returns a key such as {@code pool.max-size}. */
  private static String keyOf(ObjectError error) {
    if (!(error instanceof FieldError field)) {
      return error.getObjectName();
    }
    String prefix = error.getObjectName().isEmpty() ? "" : error.getObjectName() + ".";
    return prefix + DataObjectPropertyName.toDashedForm(field.getField());
  }

  static String ofViolations(List<ObjectError> errors) {
    return errors.stream()
        .map(
            error ->
                keyOf(error)
                    + " "
                    + Objects.requireNonNullElse(error.getDefaultMessage(), error.getCode()))
        .sorted()
        .collect(Collectors.joining("; "));
  }

  /**
   * Leaves out the messages of converters, because they quote parts of the value in their own ways.
   */
  private static String describe(Throwable error) {
    String subject = "";
    for (Throwable cause : causes(error)) {
      if (cause instanceof BindValidationException invalid) {
        return ofViolations(invalid.getValidationErrors().getAllErrors());
      } else if (cause instanceof BindException binding) {
        subject = binding.getName() + ": ";
        if (binding.getCause() instanceof ConversionException) {
          return binding.getName()
              + " is not a valid "
              + binding.getTarget().getType().toClass().getSimpleName();
        }
      } else if (cause instanceof BeanCreationException creation) {
        subject = "the bean " + creation.getBeanName() + ": ";
      } else if (cause instanceof TypeMismatchException mismatch
          && mismatch.getRequiredType() != null) {
        return subject + "a value is not a valid " + mismatch.getRequiredType().getSimpleName();
      }
    }
    Throwable root = NestedExceptionUtils.getMostSpecificCause(error);
    return subject + Objects.requireNonNullElse(root.getMessage(), root.getClass().getName());
  }
}
