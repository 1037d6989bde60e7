# Every key of the Compose specification and of version 3 files, once. keys.txt lists them.
version: "3.13"
name: everything
x-top: 1
include:
  - path: files/included.yaml
    project_directory: files
    env_file: files/some.env
services:
  web:
    x-own: 1
    annotations: { a: b }
    attach: false
    blkio_config:
      weight: 300
      weight_device: [{ path: /dev/sda, weight: 400 }]
      device_read_bps: [{ path: /dev/sda, rate: 12mb }]
      device_read_iops: [{ path: /dev/sda, rate: 120 }]
      device_write_bps: [{ path: /dev/sda, rate: 1024k }]
      device_write_iops: [{ path: /dev/sda, rate: 30 }]
    build:
      x-own: 1
      context: .
      dockerfile: Dockerfile
      dockerfile_inline: FROM scratch
      additional_contexts: { more: ./more }
      args: [A=1, B]
      cache_from: [a]
      cache_to: [b]
      entitlements: [network.host]
      extra_hosts: [a=1.2.3.4]
      isolation: default
      labels: { a: b }
      network: host
      no_cache: true
      no_cache_filter: [base]
      platforms: [linux/amd64]
      privileged: true
      provenance: true
      pull: true
      sbom: true
      secrets: [{ source: s, target: t, uid: "1", gid: "1", mode: 0400, x-own: 1 }]
      shm_size: 64m
      ssh: [default]
      tags: [a/b]
      target: last
      ulimits: { nofile: { soft: 1, hard: 2, x-own: 1 } }
    cap_add: [NET_ADMIN]
    cap_drop: [ALL]
    cgroup: private
    cgroup_parent: parent
    cgroupns_mode: private
    command: run it
    configs: [{ source: c, target: /t, uid: "1", gid: "1", mode: 0440, x-own: 1 }]
    container_name: web
    cpu_count: 2
    cpu_percent: 50
    cpu_period: 100000
    cpu_quota: 50ms
    cpu_rt_period: 1400us
    cpu_rt_runtime: 400ms
    cpu_shares: 512
    cpus: 0.5
    cpuset: 0-1
    credential_spec: { config: c, file: f, registry: r, x-own: 1 }
    depends_on: { db: { condition: service_healthy, required: true, restart: true, x-own: 1 } }
    deploy:
      x-own: 1
      mode: replicated
      replicas: 2
      endpoint_mode: vip
      labels: { a: b }
      placement:
        x-own: 1
        constraints: [node.role == worker]
        preferences: [{ spread: node.labels.zone, x-own: 1 }]
        max_replicas_per_node: 1
      resources:
        x-own: 1
        limits: { cpus: "0.5", memory: 64M, pids: 10, x-own: 1 }
        reservations:
          x-own: 1
          cpus: "0.25"
          memory: 32M
          generic_resources: [{ discrete_resource_spec: { kind: gpu, value: 1, x-own: 1 }, x-own: 1 }]
          devices:
            - { capabilities: [gpu], count: 1, device_ids: ["0"], driver: nvidia, options: { a: b }, x-own: 1 }
      restart_policy: { condition: any, delay: 5s, max_attempts: 3, window: 1m, x-own: 1 }
      rollback_config: &rollout
        x-own: 1
        parallelism: 1
        delay: 1s
        failure_action: pause
        monitor: 5s
        max_failure_ratio: 0.5
        order: start-first
      update_config: *rollout
    develop:
      x-own: 1
      watch:
        - x-own: 1
          path: src
          action: sync+exec
          target: /src
          ignore: a
          include: b
          initial_sync: true
          exec: &hook { command: a b, user: u, privileged: true, working_dir: /w, environment: [A=1], x-own: 1 }
    device_cgroup_rules: ["c 1:3 mr"]
    devices: [{ source: /dev/a, target: /dev/b, permissions: rw, x-own: 1 }]
    dns: 1.1.1.1
    dns_opt: [ndots:1]
    dns_search: a.example
    domainname: d
    entrypoint: [start]
    env_file: [{ path: files/some.env, required: true, format: raw }]
    environment: { B: 2 }
    expose: [80]
    extends: { service: base, file: files/base.yaml }
    external_links: [a]
    extra_hosts: [a:1.2.3.4]
    gpus: [{ capabilities: [gpu], count: all, device_ids: ["0"], driver: nvidia, options: { a: b }, x-own: 1 }]
    group_add: [10, mail]
    healthcheck:
      x-own: 1
      disable: false
      test: [CMD, "true"]
      interval: 10s
      timeout: 1s
      start_period: 20s
      start_interval: 1s
      retries: 3
    hostname: h
    image: web
    init: true
    ipc: shareable
    isolation: default
    label_file: files/some.env
    labels: { b: c }
    links: [db]
    logging: { driver: json-file, options: { max-size: 10m }, x-own: 1 }
    mac_address: 02:42:ac:11:65:43
    mem_limit: 64M
    mem_reservation: 32M
    mem_swappiness: 10
    memswap_limit: -1
    models: { m: { endpoint_var: A, model_var: B, x-own: 1 } }
    network_mode: bridge
    networks:
      n:
        x-own: 1
        aliases: [a]
        driver_opts: { a: b }
        interface_name: eth7
        ipv4_address: 10.0.0.2
        ipv6_address: fd00::2
        link_local_ips: [169.254.1.1]
        mac_address: 02:42:ac:11:65:44
        priority: 1
        gw_priority: 2
    oom_kill_disable: true
    oom_score_adj: 100
    pid: host
    pids_limit: 100
    platform: linux/amd64
    ports:
      - { target: 80, published: 8080, protocol: tcp, mode: host, host_ip: 127.0.0.1, name: web, app_protocol: http, x-own: 1 }
    post_start: [*hook]
    pre_start:
      - { command: a, image: b, user: u, privileged: true, working_dir: /w, environment: { A: b }, per_replica: true,
          x-own: 1 }
    pre_stop: [*hook]
    privileged: true
    profiles: [on]
    provider: { type: t, options: { a: 1, b: [c, d] }, x-own: 1 }
    pull_policy: always
    pull_refresh_after: 24h
    read_only: true
    restart: on-failure:3
    runtime: runc
    scale: 2
    secrets: [{ source: s, target: t, uid: "1", gid: "1", mode: 0400, x-own: 1 }]
    security_opt: [no-new-privileges:true]
    shm_size: 64m
    stdin_open: true
    stop_grace_period: 1m
    stop_signal: SIGINT
    storage_opt: { size: 1G }
    sysctls: { net.core.somaxconn: 1024 }
    tmpfs: /run
    tty: true
    ulimits: { nofile: { soft: 1, hard: 2, x-own: 1 } }
    use_api_socket: true
    user: "1000"
    userns_mode: host
    uts: host
    volumes:
      - type: bind
        x-own: 1
        source: /srv
        target: /srv
        read_only: true
        consistency: cached
        bind: { propagation: rslave, create_host_path: true, recursive: disabled, selinux: z, x-own: 1 }
      - { type: volume, source: v, target: /v, volume: { nocopy: true, subpath: a, labels: { a: b }, x-own: 1 } }
      - { type: tmpfs, target: /t, tmpfs: { size: 64m, mode: 0755, x-own: 1 } }
      - { type: image, source: i, target: /i, image: { subpath: a, x-own: 1 } }
    volumes_from: [db]
    working_dir: /w
  db: { image: db }
networks:
  n:
    x-own: 1
    name: net
    driver: overlay
    driver_opts: { encrypted: "" }
    attachable: true
    internal: true
    enable_ipv4: true
    enable_ipv6: true
    labels: { a: b }
    ipam:
      x-own: 1
      driver: default
      options: { a: b }
      config: [{ subnet: 10.0.0.0/24, ip_range: 10.0.0.0/25, gateway: 10.0.0.1, aux_addresses: { a: 10.0.0.9 }, x-own: 1 }]
  old: { external: { name: older, x-own: 1 } }
volumes:
  v:
    x-own: 1
    name: vol
    driver: local
    driver_opts: { type: nfs }
    labels: { a: b }
    x-cluster-spec:
      group: g
      availability: active
      access_mode:
        scope: single
        sharing: none
        mount_volume: { fs_type: ext4, mount_flags: [ro] }
        block_volume: {}
      accessibility_requirements:
        requisite: [{ segments: { zone: a } }]
        preferred: [{ segments: { zone: b } }]
      capacity_range: { required_bytes: 1g, limit_bytes: 2g }
  old: { external: { name: older, x-own: 1 } }
secrets:
  s: { file: files/data, name: sec, labels: { a: b }, template_driver: golang, x-own: 1 }
  e: { environment: HOST_SECRET }
  d: { driver: vault, driver_opts: { a: b } }
  old: { external: { name: older } }
configs:
  c: { file: files/data, name: con, labels: { a: b }, template_driver: golang, x-own: 1 }
  e: { environment: HOST_SECRET }
  t: { content: text }
  old: { external: { name: older } }
models:
  m: { name: n, model: ai/small, context_size: 1024, runtime_flags: [--a], x-own: 1 }
