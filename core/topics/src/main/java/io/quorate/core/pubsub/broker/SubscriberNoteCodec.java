package io.quorate.core.pubsub.broker;

import io.quorate.core.pubsub.broker.protocol.BrokerCommand.Settlement;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand.Verdict;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Encodes a {@link SubscriberNote} as a {@link Verdict#RELEASE} with tag 0. No delivery has this
 * tag, so brokers that do not know the note answer it without any effect. The reason of the
 * settlement is:
 *
 * <pre>
 * BEGINS tag         Begins, with the tag in decimal
 * RENEWS 0           Renews(true)
 * RENEWS_NO_MORE 0   Renews(false)
 * LOST 0             Lost
 * EXTENDS tag        Extends
 * SHARES 0           Shares
 * BACKS_OFF tag      BacksOff
 * THREW tag          Threw, with its retry delay as the delay of the settlement
 * ASKS tag           Asks
 * </pre>
 */
public final class SubscriberNoteCodec {
  private static final String BEGINS = "BEGINS";
  private static final String RENEWS = "RENEWS";
  private static final String RENEWS_NO_MORE = "RENEWS_NO_MORE";
  private static final String LOST = "LOST";
  private static final String BACKS_OFF = "BACKS_OFF";
  private static final String EXTENDS = "EXTENDS";
  private static final String SHARES = "SHARES";
  private static final String THREW = "THREW";
  private static final String ASKS = "ASKS";
  private static final long MAX_RETRY_DELAY_MILLIS = 86_400_000;
  private static final Pattern FORMAT = Pattern.compile("([A-Z_]+) (\\d{1,18})");

  private SubscriberNoteCodec() {}

  /** The settlement that carries {@code note} about {@code subscription}. */
  public static Settlement encode(long subscription, SubscriberNote note) {
    long delayMillis = note instanceof SubscriberNote.Threw threw ? threw.retryDelayMillis() : 0;
    return new Settlement(subscription, 0, 1, Verdict.RELEASE, delayMillis, reasonOf(note));
  }

  private static String reasonOf(SubscriberNote note) {
    return switch (note) {
      case SubscriberNote.Begins(long tag) -> BEGINS + " " + tag;
      case SubscriberNote.Renews(boolean enabled) -> (enabled ? RENEWS : RENEWS_NO_MORE) + " 0";
      case SubscriberNote.Lost _ -> LOST + " 0";
      case SubscriberNote.Extends(long tag) -> EXTENDS + " " + tag;
      case SubscriberNote.Shares _ -> SHARES + " 0";
      case SubscriberNote.BacksOff(long tag) -> BACKS_OFF + " " + tag;
      case SubscriberNote.Threw(long tag, _) -> THREW + " " + tag;
      case SubscriberNote.Asks(long tag) -> ASKS + " " + tag;
    };
  }

  /** The note in {@code settlement}; empty if it has none, or one of a newer release. */
  static Optional<SubscriberNote> decode(Settlement settlement) {
    if (settlement.tag() != 0 || settlement.verdict() != Verdict.RELEASE) {
      return Optional.empty();
    }
    Matcher words = FORMAT.matcher(settlement.reason());
    if (!words.matches()) {
      return Optional.empty();
    }
    return switch (words.group(1)) {
      case BEGINS -> Optional.of(new SubscriberNote.Begins(Long.parseLong(words.group(2))));
      case RENEWS -> Optional.of(new SubscriberNote.Renews(true));
      case RENEWS_NO_MORE -> Optional.of(new SubscriberNote.Renews(false));
      case LOST -> Optional.of(new SubscriberNote.Lost());
      case EXTENDS -> Optional.of(new SubscriberNote.Extends(Long.parseLong(words.group(2))));
      case SHARES -> Optional.of(new SubscriberNote.Shares());
      case BACKS_OFF -> Optional.of(new SubscriberNote.BacksOff(Long.parseLong(words.group(2))));
      case THREW ->
          Optional.of(
              new SubscriberNote.Threw(
                  Long.parseLong(words.group(2)),
                  Math.min(settlement.delayMillis(), MAX_RETRY_DELAY_MILLIS)));
      case ASKS -> Optional.of(new SubscriberNote.Asks(Long.parseLong(words.group(2))));
      default -> Optional.empty();
    };
  }
}
