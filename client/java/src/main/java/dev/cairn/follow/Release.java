package dev.cairn.follow;

import com.google.gson.Gson;
import com.google.gson.GsonBuilder;
import com.google.gson.stream.JsonReader;
import java.io.IOException;
import java.math.BigInteger;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * An application's whole configuration, as one event brings it.
 *
 * @param versions by namespace
 * @param propertySources strongest first
 * @param secrets the keys of the secret items
 * @param error why the member cannot read the sources, or null
 */
public record Release(
    Map<String, String> versions,
    List<Source> propertySources,
    List<String> secrets,
    String error) {
  public static final Release NONE = new Release(Map.of(), List.of(), List.of(), null);
  static final Gson JSON = new GsonBuilder().setObjectToNumberStrategy(Release::number).create();

  public record Source(String name, Map<String, Object> source) {}

  public Release {
    Objects.requireNonNull(versions);
    Objects.requireNonNull(secrets);
    propertySources = Objects.requireNonNullElse(propertySources, List.of());
  }

  public Stream<String> secretValues() {
    return secretProperties()
        .map(property -> property.getValue().toString())
        .filter(value -> !value.isBlank());
  }

  public Stream<String> secretKeys() {
    return secretProperties().map(Map.Entry::getKey);
  }

  /** Returns the number of each namespace's release, with those of parents. */
  public Map<String, Long> numbers() {
    Map<String, Long> numbers = new TreeMap<>();
    for (String each : String.join(",", versions.values()).split(",")) {
      int at = each.lastIndexOf('@');
      if (at > 0 && !each.endsWith("@0")) {
        numbers.merge(each.substring(0, at), Long.valueOf(each.substring(at + 1)), Math::max);
      }
    }
    return numbers;
  }

  /** Shows only the versions, because the properties may be secret. */
  @Override
  public String toString() {
    List<String> released =
        versions.values().stream().filter(each -> !each.endsWith("@0")).toList();
    return released.isEmpty() ? "an empty configuration" : String.join(" ", released);
  }

  private Stream<Map.Entry<String, Object>> secretProperties() {
    return propertySources.stream()
        .flatMap(each -> each.source().entrySet().stream())
        .filter(
            property -> secrets.stream().anyMatch(item -> mayComeFrom(property.getKey(), item)));
  }

  private static boolean mayComeFrom(String property, String item) {
    return property.equals(item)
        || property.startsWith(item + ".")
        || property.startsWith(item + "[")
        || item.matches("application(-default)?\\.(ya?ml|properties)");
  }

  /** Chooses the types that Spring's own client would. */
  private static Number number(JsonReader reader) throws IOException {
    String text = reader.nextString();
    if (!text.matches("-?\\d+")) {
      return Double.valueOf(text);
    }
    BigInteger whole = new BigInteger(text);
    if (whole.bitLength() < Integer.SIZE) {
      return whole.intValue();
    }
    return whole.bitLength() < Long.SIZE ? Long.valueOf(whole.longValue()) : whole;
  }
}
