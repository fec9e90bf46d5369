# Patroni 3.1 or later on each database server. Replace the words in capitals. REACHED_AT is the host and port by which the other machines reach this one.
scope: reservations
name: NAME
restapi:
  listen: "ADDRESS:REST_PORT"
  connect_address: "REST_REACHED_AT"
  # Without it, anybody may change the settings or force a failover. Give every node the same password.
  # It travels unencrypted, so do not use one of the database's.
  authentication: { username: patroni, password: REST_PASSWORD }
# `use_proxies`: only these addresses, not those that etcd announces.
etcd3: { hosts: [ETCD], use_proxies: true }
bootstrap:
  # Only a new cluster reads these. Change a running one with `patronictl edit-config`.
  dcs:
    ttl: 20
    loop_wait: 5
    retry_timeout: 5
    # While etcd is away, the primary goes on as long as it reaches all other nodes.
    failsafe_mode: true
    # A commit counts once a standby has it, too. So a failover loses no key and no response.
    synchronous_mode: true
    # Without a standby, commits wait. Otherwise the primary would book under keys that no other node has.
    synchronous_mode_strict: true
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
