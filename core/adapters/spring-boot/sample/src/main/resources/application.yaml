quorate:
  topics.orders.partitions: 6
  balancers.ranker.urls: http://127.0.0.1:9001, http://127.0.0.1:9002
  guards:
    ranker-replicas: # in the RestClient, where a retry goes to another replica
      timeout: 800ms
      retry.attempts: 2
      retry.idempotent: true
    ranker: # around Ranker.rank
      breaker.failure-percent: 25
      breaker.open-for: 2s
      bulkhead: 50

spring:
  datasource: # several processes need one database server
    url: jdbc:h2:./shop-books;WRITE_DELAY=0
    username: sa
    hikari.connection-timeout: 2000
  sql.init.mode: always

management:
  endpoint.health:
    show-details: always
    probes.enabled: true
  endpoints.web.exposure.include: health, prometheus, quorate
