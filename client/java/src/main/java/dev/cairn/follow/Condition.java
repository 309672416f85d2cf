package dev.cairn.follow;

import java.util.Map;

/**
 * How an application fares, whatever its verdict on the newest release is.
 *
 * @param started the versions that the application has started with
 * @param note explains the two flags
 * @param hasNoSecret true if the note quotes no secret
 */
public record Condition(
    Map<String, String> started,
    boolean needsRestart,
    boolean isUnhealthy,
    String note,
    boolean hasNoSecret) {
  public static final Condition WELL = new Condition(Map.of(), false, false, "", true);
}
