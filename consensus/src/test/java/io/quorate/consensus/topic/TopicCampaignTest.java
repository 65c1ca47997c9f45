package io.quorate.consensus.topic;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.quorate.consensus.topic.TopicCampaign.Style;
import io.quorate.core.scale.Scale;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Replicated topics under seeded faults. */
@Tag("campaign")
class TopicCampaignTest {
  private static final int KILLS = Scale.of(10, 200);

  @Test
  void what_was_acknowledged_is_there_once_in_order_after_every_storm() {
    long acknowledged = 0;
    long fenced = 0;
    long leaderKills = 0;
    long restoredFiles = 0;
    long[] seeds = Scale.seeds(10, 30).toArray();
    for (long seed : seeds) {
      try (TopicCampaign campaign = Scale.get(seed, TopicCampaignTest::storm)) {
        acknowledged += campaign.acknowledged();
        fenced += campaign.fenced();
        leaderKills += campaign.leaderKills();
        restoredFiles += campaign.reached("topics.restored-files");
      }
    }

    assertThat(acknowledged).isGreaterThan(seeds.length * 100L);
    assertThat(fenced).isGreaterThan(seeds.length);
    assertThat(leaderKills).isGreaterThan(seeds.length);
    assertThat(restoredFiles).isPositive();
  }

  @Test
  void a_leader_that_started_during_a_partition_reaches_its_follower_afterwards() {
    try (TopicCampaign campaign = storm(920_812_589)) {
      assertThat(campaign.acknowledged()).isPositive();
    }
  }

  private static TopicCampaign storm(long seed) {
    return TopicCampaign.run(seed, Style.STORM);
  }

  @Test
  void nothing_is_lost_or_out_of_order_while_leaders_are_killed_one_after_the_other() {
    try (TopicCampaign campaign = TopicCampaign.run(1, Style.ofLeaderKills(KILLS))) {
      System.out.printf(
          "leader kills %d  acknowledged %d  virtual seconds %d%n",
          campaign.leaderKills(), campaign.acknowledged(), campaign.virtualSeconds());
      assertThat(campaign.leaderKills()).isEqualTo(KILLS);
      assertThat(campaign.acknowledged()).isGreaterThan(10 * KILLS);
    }
  }

  @Test
  void a_client_outside_gets_each_message_and_none_before_its_time() {
    double acknowledged = Scale.mean(Scale.seeds(3, 30), ClientCampaign::run);

    assertThat(acknowledged).isGreaterThan(100);
  }

  @Test
  void the_same_seed_takes_the_same_course() {
    try (TopicCampaign first = TopicCampaign.run(7, Style.STORM);
        TopicCampaign second = TopicCampaign.run(7, Style.STORM)) {
      assertThat(second.digest()).isEqualTo(first.digest());
      assertThat(second.acknowledged()).isEqualTo(first.acknowledged());
    }
  }

  @Test
  void a_group_that_does_not_sync_loses_what_it_has_acknowledged() {
    Style memory = Style.STORM.withoutSync();

    boolean forgetsSettlement =
        LongStream.rangeClosed(1, 50)
            .mapToObj(seed -> catchThrowable(() -> TopicCampaign.run(seed, memory).close()))
            .anyMatch(failure -> String.valueOf(failure).contains("was settled twice"));

    assertThat(forgetsSettlement).isTrue();
  }
}
