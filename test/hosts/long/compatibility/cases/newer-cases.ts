import { quiet, type Scenario } from './case.ts'

/** What came with versions of the API after 1.41. */
export const NEWER_CASES: readonly Scenario[] = [
  {
    name: 'annotations and the start interval of health checks',
    steps: [
      quiet(
        'create --name ~c --annotation a=b --health-cmd true --health-start-interval 2s --health-start-period 5s ' +
          'busybox',
      ),
      {
        line: "inspect --format '{{json .HostConfig.Annotations}} {{.Config.Healthcheck.StartInterval}}' ~c",
        says: /\{"a":"b"\} 2s/,
      },
      { line: 'run --rm --annotation a=b busybox echo ok', says: /ok/ },
      quiet(
        'run -d --name ~d --health-cmd true --health-interval 1h --health-start-interval 200ms ' +
          '--health-start-period 1m busybox sleep 900',
      ),
      { line: "inspect --format '{{.State.Health.Status}}' ~d", until: /^healthy/, says: /healthy/ },
    ],
  },
  {
    name: 'stop and restart with a signal of choice',
    steps: [
      quiet('run -d --name ~c busybox sh -c \'trap "exit 9" USR1; echo up; while :; do sleep 0.1; done\''),
      { line: 'logs ~c', until: /up/ },
      { line: 'stop --signal USR1 ~c' },
      { line: "inspect --format '{{.State.ExitCode}}' ~c", says: /9/ },
      quiet('start ~c'),
      { line: 'logs ~c', until: /up\nup/ },
      { line: 'restart --signal USR1 --timeout 5 ~c' },
      { line: "inspect --format '{{.State.Status}}' ~c", says: /running/ },
      { line: 'stop --signal BOGUS ~c', exits: 1, says: /invalid signal: BOGUS/ },
    ],
  },
  {
    name: 'platforms of images',
    steps: [
      quiet('tag busybox ~i'),
      { line: "image inspect --platform linux/amd64 --format '{{.Architecture}}' ~i", says: /amd64/ },
      { line: 'image inspect --platform linux/s390x ~i', exits: 1, says: /platform|No such image|not found/i },
      { line: 'history --platform linux/amd64 -q ~i' },
      quiet('save --platform linux/amd64 -o ~dir/i.tar ~i'),
      { line: 'load --platform linux/amd64 -i ~dir/i.tar', says: /Loaded image: ~i/ },
      { line: 'image rm --platform linux/amd64 ~i', says: /Untagged/ },
    ],
  },
  {
    name: 'what is searched for, imported and asked of a daemon of today',
    onlyShoal: true,
    steps: [
      {
        line: 'search --limit 1 --no-trunc --filter is-official=true --format {{.Name}} x',
        exits: 1,
        says: /index\.docker\.io/,
      },
      quiet('create --name ~c busybox'),
      quiet('export -o ~dir/c.tar ~c'),
      quiet('import --platform linux/arm64 ~dir/c.tar ~i'),
      { line: "image inspect --format '{{.Os}}/{{.Architecture}}' ~i", says: /linux\/arm64/ },
      { line: "version --format '{{.Server.APIVersion}} {{.Server.MinAPIVersion}}'", says: /1\.56 1\.24/ },
      {
        line: "info --format '{{.DefaultRuntime}} {{.LiveRestoreEnabled}} {{json .SecurityOptions}}'",
        says: /(crun|runc) true .*seccomp,profile=builtin/,
      },
    ],
  },
  {
    name: 'a network made from the configuration of another',
    steps: [
      quiet('network create --config-only --subnet 10.232.0.0/24 ~m'),
      quiet('network create --config-from ~m ~n'),
      {
        line: "network inspect --format '{{.ConfigFrom.Network}} {{(index .IPAM.Config 0).Subnet}}' ~n",
        says: /~m 10\.232\.0\.0\/24/,
      },
      { line: 'run --rm --network ~n busybox true' },
      { line: 'run --rm --network ~m busybox true', exits: 125, says: /configuration-only/ },
    ],
  },
  {
    name: 'cluster volumes alone are updated',
    steps: [
      quiet('volume create ~v'),
      {
        api: 'PUT /volumes/~v?version=1',
        body: { Spec: { Availability: 'drain' } },
        status: 503,
        says: /volume update only valid for cluster volumes, but swarm is unavailable/,
      },
    ],
  },
  {
    name: 'volumes: prune of all',
    alone: true,
    steps: [
      quiet('volume create ~v'),
      quiet('volume create --label keep=1 ~k'),
      { line: 'volume prune --force --filter label!=keep' },
      { line: 'volume ls -q --filter name=~v', says: /~v/ },
      { line: 'volume prune --all --force --filter label!=keep', says: /~v/ },
      { line: 'volume ls -q --filter name=~k', says: /~k/ },
    ],
  },
  {
    name: 'networks: priority of gateways, IPv4 alone, links',
    steps: [
      quiet('network create --ipv4 --subnet 10.230.0.0/24 ~n'),
      quiet('network create --subnet 10.231.0.0/24 ~m'),
      quiet('run -d --name ~c --network ~n busybox sleep 900'),
      quiet('run -d --name ~d --network ~m busybox sleep 900'),
      { line: 'network connect --gw-priority 10 --link ~d:other ~m ~c' },
      { line: 'inspect --format \'{{(index .NetworkSettings.Networks "~m").GwPriority}}\' ~c', says: /10/ },
      { line: 'exec ~c ip route', says: /default via 10\.231\.0\.1/ },
      { line: 'exec ~c ping -c1 -W3 other', only: /\d+ packets received/, says: /1 packets received/ },
    ],
  },
  {
    name: 'privileged commands in containers',
    steps: [
      quiet('run -d --name ~c busybox sleep 900'),
      { line: 'exec ~c grep CapEff /proc/self/status', says: /00000000a80425fb/ },
      { line: 'exec --privileged ~c grep CapEff /proc/self/status', says: /CapEff:\t(?!00000000a80425fb)/ },
    ],
  },
  {
    name: "a container in another one's network has its host name",
    steps: [
      quiet('run -d --name ~c --hostname vpn --domainname example.org busybox sleep 900'),
      quiet('run -d --name ~d --network container:~c busybox sleep 900'),
      { line: 'exec ~d hostname', says: /^vpn$/m },
      'exec ~d cat /etc/hostname',
      { line: "inspect --format '{{.Config.Hostname}}.{{.Config.Domainname}}' ~d", says: /^vpn\.example\.org/ },
    ],
  },
  {
    name: 'help of the commands',
    steps: [
      { line: 'run --help', only: /^ {2}-i, --interactive|--privileged/ },
      { line: 'create --help', only: /^ {2}-i, --interactive|--privileged/ },
    ],
  },
]
