/**
 * For tests: stack files that have every key of the Compose specification and of version 3.13 between them. Each key is
 * taken out of a file in turn, to see what it did there.
 */
export const SAMPLES: readonly string[] = [
  `
version: "3.8"
name: shop
include: [{ path: [./included.yaml], project_directory: ./sub, env_file: [./sub.env] }]
services:
  web:
    image: example/web:1
    annotations: { a: b }
    attach: true
    blkio_config:
      weight: 300
      weight_device: [{ path: /dev/sda, weight: 400 }]
      device_read_bps: [{ path: /dev/sda, rate: 1mb }]
      device_read_iops: [{ path: /dev/sda, rate: 100 }]
      device_write_bps: [{ path: /dev/sda, rate: 1mb }]
      device_write_iops: [{ path: /dev/sda, rate: 100 }]
    build:
      additional_contexts: { a: ./a }
      args: { A: b }
      cache_from: [a]
      cache_to: [a]
      context: ./a
      dockerfile: Other
      entitlements: [network.host]
      extra_hosts: ["a:10.0.0.1"]
      isolation: default
      labels: { a: b }
      network: host
      no_cache: true
      no_cache_filter: [a]
      platforms: [linux/amd64]
      privileged: true
      provenance: "true"
      pull: true
      sbom: "true"
      secrets: [{ source: s, target: t, uid: "1", gid: "1", mode: 0400, x-a: 1 }]
      shm_size: 64m
      ssh: [default]
      tags: [a]
      target: last
      ulimits: { nofile: { soft: 10, hard: 20, x-a: 1 } }
      x-a: 1
    cap_add: [NET_ADMIN]
    cap_drop: [MKNOD]
    cgroup: private
    cgroup_parent: /parent
    command: sleep 5
    configs: [{ source: c, target: /c, uid: "1", gid: "1", mode: 0400, x-a: 1 }]
    container_name: other
    cpu_count: 2
    cpu_percent: 50
    cpu_period: 100ms
    cpu_quota: 50ms
    cpu_rt_period: 100ms
    cpu_rt_runtime: 50ms
    cpu_shares: 100
    cpuset: "0"
    depends_on: { db: { condition: service_healthy, required: false, restart: true, x-a: 1 } }
    deploy:
      endpoint_mode: vip
      labels: { a: b }
      mode: replicated
      placement:
        constraints: [node.role==worker]
        max_replicas_per_node: 2
        preferences: [{ spread: node.labels.zone, x-a: 1 }]
        x-a: 1
      replicas: 3
      resources:
        limits: { memory: 64m, pids: 10, x-a: 1 }
        reservations:
          cpus: "0.1"
          memory: 32m
          devices: [{ capabilities: [gpu], count: 1, driver: nvidia, options: { a: b }, x-a: 1 }]
          generic_resources: [{ discrete_resource_spec: { kind: ssd, value: 1, x-a: 1 }, x-a: 1 }]
          x-a: 1
        x-a: 1
      restart_policy: { condition: on-failure, delay: 1s, max_attempts: 3, window: 9s, x-a: 1 }
      rollback_config: &rollout
        { parallelism: 2, delay: 1s, failure_action: continue, monitor: 2s, max_failure_ratio: 0.5, order: start-first,
          x-a: 1 }
      update_config: *rollout
      x-a: 1
    develop:
      watch:
        - action: sync+exec
          path: ./a
          target: /a
          ignore: [b]
          include: [c]
          initial_sync: true
          exec: { command: "true", environment: { A: b }, privileged: true, user: root, working_dir: /, x-a: 1 }
          x-a: 1
      x-a: 1
    device_cgroup_rules: ["c 1:3 mr"]
    devices: [{ source: /dev/null, target: /dev/nothing, permissions: r, x-a: 1 }]
    dns: [10.0.0.1]
    dns_opt: [rotate]
    dns_search: [example.org]
    domainname: example.org
    entrypoint: [sh]
    env_file: [{ path: ./web.env, format: raw }, { path: ./missing.env, required: false }]
    environment: { A: b }
    expose: ["80"]
    external_links: [a]
    extra_hosts: ["a:10.0.0.1"]
    gpus: [{ capabilities: [compute], count: 1, driver: nvidia, options: { a: b }, x-a: 1 }]
    group_add: ["5"]
    healthcheck:
      { test: "true", interval: 5s, timeout: 2s, retries: 3, start_period: 9s, start_interval: 1s, x-a: 1 }
    hostname: host1
    init: true
    ipc: shareable
    isolation: process
    label_file: [./web.labels]
    labels: { a: b }
    links: ["db:database"]
    logging: { driver: json-file, options: { max-size: 1m }, x-a: 1 }
    mac_address: 02:42:ac:11:65:43
    mem_swappiness: 10
    memswap_limit: 128m
    networks:
      front:
        aliases: [www]
        driver_opts: { a: b }
        gw_priority: 5
        interface_name: eth7
        ipv4_address: 10.77.0.5
        ipv6_address: fd77::5
        link_local_ips: [169.254.7.7]
        mac_address: 02:42:ac:11:65:44
        x-a: 1
      last: { priority: 100 }
    oom_kill_disable: true
    oom_score_adj: 5
    pid: private
    platform: linux/arm64
    ports:
      - { target: 80, published: "8080", protocol: udp, mode: host, host_ip: 127.0.0.1, name: p,
          app_protocol: http, x-a: 1 }
    post_start: [{ command: [a], environment: { A: b }, privileged: true, user: u, working_dir: /w, x-a: 1 }]
    pre_stop: [{ command: [a], environment: { A: b }, privileged: true, user: u, working_dir: /w, x-a: 1 }]
    privileged: true
    pull_policy: missing
    pull_refresh_after: 24h
    read_only: true
    runtime: runc
    secrets: [{ source: s, target: t, uid: "1", gid: "1", mode: 0400, x-a: 1 }]
    security_opt: [no-new-privileges]
    shm_size: 32m
    stdin_open: true
    stop_grace_period: 5s
    stop_signal: SIGINT
    storage_opt: { size: 1g }
    sysctls: { net.core.somaxconn: 5 }
    tmpfs: [/run]
    tty: true
    ulimits: { nofile: { soft: 10, hard: 20, x-a: 1 } }
    use_api_socket: true
    user: "5"
    userns_mode: host
    uts: host
    volumes:
      - { type: bind, source: /a, target: /a, read_only: true, consistency: cached,
          bind: { propagation: rshared, create_host_path: true, recursive: disabled, selinux: z, x-a: 1 }, x-a: 1 }
      - { type: volume, source: v, target: /v, volume: { nocopy: true, subpath: s, labels: { c: d }, x-a: 1 } }
      - { type: tmpfs, target: /t, tmpfs: { size: 1m, mode: 0700, x-a: 1 } }
      - { type: image, source: example/web:1, target: /i, image: { subpath: s, x-a: 1 } }
    working_dir: /w
    x-a: 1
  db: { image: example/db:1 }
  off: { image: example/off:1, profiles: [never] }
networks:
  front:
    attachable: true
    driver: other
    driver_opts: { a: b }
    enable_ipv4: true
    enable_ipv6: true
    internal: true
    ipam:
      driver: default
      options: { a: b }
      config:
        - { subnet: 10.77.0.0/24, gateway: 10.77.0.1, ip_range: 10.77.0.0/25, aux_addresses: { a: 10.77.0.9 }, x-a: 1 }
      x-a: 1
    labels: { a: b }
    name: front
    x-a: 1
  last:
volumes:
  v:
    driver: local
    driver_opts: { type: tmpfs }
    labels: { a: b }
    name: other
    x-a: 1
configs: { c: { file: ./c, labels: { a: b }, name: other, template_driver: golang, x-a: 1 } }
secrets: { s: { file: ./s, labels: { a: b }, name: other, template_driver: golang, x-a: 1 } }
x-a: 1
`,
  `
services:
  web:
    image: example/web:1
    command: []
    build: { context: ./a, dockerfile_inline: FROM scratch }
    cpus: 0.5
    credential_spec: { config: c, x-a: 1 }
    extends: { file: ./base.yaml, service: base }
    healthcheck: { disable: true }
    mem_limit: 64m
    mem_reservation: 32m
    memswap_limit: 64m
    network_mode: host
    pids_limit: 5
    restart: on-failure:3
    scale: 2
    gpus: [{ device_ids: ["1"] }]
    deploy: { resources: { reservations: { devices: [{ capabilities: [gpu], device_ids: ["1"] }] } } }
  file: { image: example/web:1, credential_spec: { file: a.json } }
  registry: { image: example/web:1, credential_spec: { registry: a } }
  outside:
    image: example/web:1
    configs: [outside, variable]
    secrets: [outside, variable, plugin]
    networks: [outside]
    volumes: ["outside:/o"]
    deploy: { mode: global, resources: { limits: { cpus: "0.5" } } }
configs:
  c: { content: text }
  outside: { external: true }
  variable: { environment: SAMPLE }
secrets:
  outside: { external: true }
  variable: { environment: SAMPLE }
  plugin: { driver: vault, driver_opts: { a: b } }
networks: { outside: { external: true } }
volumes: { outside: { external: true } }
`,
  `
version: "3.8"
services:
  web:
    image: example/web:1
    cgroupns_mode: host
    configs: [outside]
    secrets: [outside]
    networks: [outside]
    volumes: ["outside:/o", { type: cluster, source: shared, target: /s }]
configs: { outside: { external: { name: other } } }
secrets: { outside: { external: { name: other } } }
networks: { outside: { external: { name: other, x-a: 1 } } }
volumes:
  outside: { external: { name: other, x-a: 1 } }
  shared:
    x-cluster-spec:
      group: a
      availability: active
      access_mode:
        scope: single
        sharing: none
        mount_volume: { fs_type: ext4, mount_flags: [ro] }
      accessibility_requirements: { requisite: [{ segments: { a: b } }], preferred: [{ segments: { a: b } }] }
      capacity_range: { required_bytes: 1m, limit_bytes: 2m }
`,
  `
services: { web: { image: example/web:1, volumes: [{ type: cluster, source: raw, target: /r }] } }
volumes: { raw: { x-cluster-spec: { access_mode: { block_volume: {} } } } }
`,
  `
services:
  web:
    image: example/web:1
    models: { llm: { endpoint_var: URL, model_var: MODEL, x-a: 1 } }
models: { llm: { model: ai/small, name: small, context_size: 10, runtime_flags: [a], x-a: 1 } }
`,
  `
services:
  web: { image: example/web:1, models: { llm: { endpoint_var: URL, model_var: MODEL, x-a: 1 } } }
`,
  `
services:
  web: { image: example/web:1, volumes_from: [db] }
  db: { image: example/db:1 }
`,
  `
services:
  web:
    image: example/web:1
    pre_start:
      - { command: [a], image: a, environment: { A: b }, privileged: true, user: u, working_dir: /w, per_replica: true,
          x-a: 1 }
`,
  `
services:
  web: { image: example/web:1, provider: { type: a, options: { a: b }, x-a: 1 } }
`,
]

/** What the samples read. */
export const SAMPLE_FILES: Readonly<Record<string, string>> = {
  'included.yaml': 'services: { more: { image: "example/more:${TAG:-1}", volumes: ["./data:/data"] } }\n',
  'sub.env': 'TAG=2\n',
  'web.env': 'FROM_FILE="quoted"\n',
  'web.labels': 'from=file\n',
  'base.yaml': 'services: { base: { hostname: from-base }, web: { hostname: from-web } }\n',
  c: 'config',
  s: 'secret',
}
