# Patroni 3.1 or later on each database server. Replace the words in capitals. REACHED_AT is the host and port by which the other machines reach this one.
scope: reservations
name: NAME
restapi: { listen: "ADDRESS:REST_PORT", connect_address: "REST_REACHED_AT" }
# `use_proxies`: only these addresses, not those that etcd announces.
etcd3: { hosts: [ETCD], use_proxies: true }
bootstrap:
  dcs:
    ttl: 20
    loop_wait: 5
    retry_timeout: 5
    maximum_lag_on_failover: 0
    # A commit counts once a standby has it, too. So a failover loses no key and no response.
    synchronous_mode: true
    postgresql:
      use_pg_rewind: true
      parameters: { max_connections: 200, wal_log_hints: "on", tcp_user_timeout: 10000 }
  initdb: [{ encoding: UTF8 }, { locale: C }, data-checksums]
postgresql:
  listen: ADDRESS:PORT
  connect_address: REACHED_AT
  data_dir: DATA
  bin_dir: BIN
  pgpass: DATA.pgpass
  authentication:
    superuser: { username: postgres, password: PASSWORD }
    replication: { username: replicator, password: PASSWORD }
    rewind: { username: rewinder, password: PASSWORD }
  pg_hba:
    - host replication replicator ADDRESS/8 scram-sha-256
    - host all all ADDRESS/8 scram-sha-256
