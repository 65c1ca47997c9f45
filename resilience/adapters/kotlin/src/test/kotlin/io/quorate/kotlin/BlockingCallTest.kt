package io.quorate.kotlin

import io.quorate.resilience.Backoff
import io.quorate.resilience.Guard
import io.quorate.resilience.Retry
import io.quorate.resilience.balance.LoadBalancer
import java.io.IOException
import org.assertj.core.api.Assertions.assertThat
import org.assertj.core.api.Assertions.assertThatThrownBy
import org.junit.jupiter.api.Test

class BlockingCallTest {
    private val guard =
        Guard.named("ranker").retry(Retry.idempotent(2).withBackoff(Backoff.none())).build()

    @Test
    fun `a call has the type of its lambda and is tried again`() {
        var requests = 0

        val ranked: Int = guard.call { if (++requests < 2) throw IOException("reset") else 7 }

        assertThat(ranked).isEqualTo(7)
    }

    @Test
    fun `the caller catches the exception of the work`() {
        val reset = IOException("reset")

        assertThatThrownBy { guard.run { throw reset } }.isSameAs(reset)
        assertThat(guard.stats().retries()).isEqualTo(1)
    }

    @Test
    fun `a fallback needs no type arguments`() {
        val ranked: String = guard.call({ throw IOException("reset") }) { "popular items" }

        assertThat(ranked).isEqualTo("popular items")
    }

    @Test
    fun `work at a replica needs no type arguments`() {
        val visited = mutableListOf<String>()
        LoadBalancer.of(listOf("paris")).use { replicas ->
            val length: Int = guard.call(replicas) { it.length }
            val answer: String = guard.call(replicas, { throw IOException(it) }) { "cached" }
            guard.runAt(replicas) { visited.add(it) }

            assertThat(length).isEqualTo(5)
            assertThat(answer).isEqualTo("cached")
        }
        assertThat(visited).containsExactly("paris")
    }

    @Test
    fun `calls with type arguments keep compiling`() {
        assertThat(guard.call<Int, Exception> { -> 2 }).isEqualTo(2)
        assertThat(guard.call<Int, Exception> { attempt -> attempt.number() }).isEqualTo(1)
        assertThat(guard.call<Int, Exception>(Guard.Work { 3 })).isEqualTo(3)
    }
}
