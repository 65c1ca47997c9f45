package io.quorate.spring;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.availability.ApplicationAvailabilityBean;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.boot.env.YamlPropertySourceLoader;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.core.io.ByteArrayResource;

/** The first bean of the README runs, and its settings are bound without starting a node. */
class ReadmeTest {
  @Configuration
  static class Prices {
    @Bean
    ConsistentStore<String, String> prices(QuorateStores stores) {
      return stores.strong("prices", Codec.STRING, Codec.STRING);
    }
  }

  @Test
  void the_first_bean_becomes_ready(@TempDir Path directory) {
    new ApplicationContextRunner()
        .withConfiguration(AutoConfigurations.of(QuorateAutoConfiguration.class))
        .withBean(ApplicationAvailabilityBean.class)
        .withPropertyValues("quorate.directory=" + directory)
        .withUserConfiguration(Prices.class)
        .run(
            context -> {
              ConsistentStore<?, ?> prices = context.getBean(ConsistentStore.class);
              assertThat(prices.ready()).succeedsWithin(Duration.ofMinutes(1));
            });
  }

  @Test
  void a_host_finds_itself_in_the_settings_of_three_nodes() throws IOException {
    QuorateProperties settings = yaml(0).bind("quorate", QuorateProperties.class).get();

    assertThat(settings.addresses()).hasSize(3);
    assertThat(settings.listen(settings.self(() -> "shop-1")).port()).isEqualTo(7400);
    assertThat(settings.directory()).isEqualTo("/var/lib/shop");
  }

  @Test
  void the_initial_member_of_the_growing_cluster_is_the_former_single_node() throws IOException {
    NodeId single =
        new Binder(List.of()).bindOrCreate("quorate", QuorateProperties.class).self(() -> "shop-0");

    assertThat(yaml(1).bind("quorate", ClusterProperties.class).get().initialMembers())
        .containsExactly(single.value());
    assertThat(yaml(1).bind("quorate", QuorateProperties.class).get().addresses())
        .hasSize(3)
        .containsKey(single);
  }

  private static Binder yaml(int index) throws IOException {
    List<MatchResult> blocks =
        Pattern.compile("(?s)```yaml(.*?)```")
            .matcher(Files.readString(Path.of("README.md")))
            .results()
            .toList();
    assertThat(blocks).as("each block needs a test").hasSize(2);
    byte[] text = blocks.get(index).group(1).getBytes(StandardCharsets.UTF_8);
    return new Binder(
        ConfigurationPropertySources.from(
            new YamlPropertySourceLoader().load("README", new ByteArrayResource(text))));
  }
}
