import { quiet, type Scenario } from './case.ts'

const HOST = "inspect --format '{{json .HostConfig}}' ~c"
const CONFIG = "inspect --format '{{json .Config}}' ~c"

/** What the flags of create and run become: the configuration that inspect shows, and what a process inside finds. */
export const CREATE_CASES: readonly Scenario[] = [
  {
    name: 'a container without flags has the defaults',
    steps: [
      quiet('create --name ~c --hostname h busybox'),
      HOST,
      CONFIG,
      "inspect --format '{{json .State}} {{json .Mounts}} {{.Path}} {{json .Args}} {{.RestartCount}} " +
        "{{.Platform}} {{.MountLabel}}{{.ProcessLabel}}{{.AppArmorProfile}} {{json .ExecIDs}}' ~c",
      "inspect --format '{{json .NetworkSettings}}' ~c",
    ],
  },
  {
    name: 'resources',
    steps: [
      quiet(
        'create --name ~c --hostname h --memory 64m --memory-swap 128m --memory-reservation 32m ' +
          '--memory-swappiness 10 --cpu-shares 512 --cpuset-cpus 0 --cpuset-mems 0 --cpu-period 50000 --cpu-quota ' +
          '25000 --pids-limit 50 --oom-score-adj 100 --oom-kill-disable --shm-size 32m --ulimit nofile=100:200 ' +
          '--ulimit core=0 --blkio-weight 300 busybox',
      ),
      HOST,
    ],
  },
  {
    name: 'cpus are nano',
    steps: [
      quiet(
        'create --name ~c --hostname h --cpus 0.5 --cgroup-parent /~p --device-read-bps /dev/null:1mb ' +
          '--device-write-bps /dev/null:2mb --device-read-iops /dev/null:10 --device-write-iops /dev/null:20 ' +
          '--blkio-weight-device /dev/null:200 busybox',
      ),
      HOST,
    ],
  },
  {
    name: 'identity and environment',
    files: { env: '# note\nA=1\nB\nC=with space\n', labels: 'from=file\nalone\n' },
    steps: [
      quiet(
        'create --name ~c --hostname h --domainname example.org --user 1000:1000 --workdir /srv --env X=y --env ' +
          'HOME -e EMPTY= --env-file ~dir/env --label a=b --label lone --label-file ~dir/labels --entrypoint ' +
          "/bin/sh --stop-signal USR1 --stop-timeout 3 --tty --interactive busybox -c 'echo $X'",
      ),
      // A client of 28 sends the variables of its flags in an order of its own each time.
      { line: CONFIG, only: /^.*"Env":|"Cmd":.*/ },
      { line: "inspect --format '{{range .Config.Env}}{{println .}}{{end}}' ~c", sorted: true },
      "inspect --format '{{.Path}} {{json .Args}}' ~c",
    ],
  },
  {
    name: 'security and namespaces',
    steps: [
      quiet(
        'create --name ~c --cap-add SYS_TIME --cap-add net_admin --cap-drop CHOWN --cap-drop cap_kill ' +
          '--security-opt no-new-privileges --group-add 5 --group-add root --read-only --pid host --ipc private ' +
          '--uts host --init --sysctl net.ipv4.ip_forward=1 --device /dev/null:/dev/nil:r --device-cgroup-rule "c ' +
          '1:3 mr" busybox',
      ),
      HOST,
      quiet('create --name ~d --privileged --ipc host --cgroupns host --userns host --runtime runc busybox'),
      "inspect --format '{{.HostConfig.Privileged}} {{.HostConfig.IpcMode}} {{.HostConfig.CgroupnsMode}} " +
        '{{.HostConfig.UsernsMode}} {{json .HostConfig.SecurityOpt}} {{json .HostConfig.MaskedPaths}} {{json ' +
        ".HostConfig.ReadonlyPaths}}' ~d",
    ],
  },
  {
    name: 'network settings',
    steps: [
      quiet('network create --subnet 10.211.1.0/24 ~n'),
      quiet(
        'create --name ~c --hostname h --network ~n --network-alias a1 --network-alias a2 --ip 10.211.1.9 --dns ' +
          '1.1.1.1 --dns-option ndots:2 --dns-search example.org --add-host a:1.2.3.4 --expose 90 --expose 91/udp ' +
          '--expose 92-93 --publish 127.0.0.1:18011:80 --publish 81/udp --publish-all --link-local-ip 169.254.1.2 ' +
          'busybox',
      ),
      HOST,
      "inspect --format '{{json .Config.ExposedPorts}} {{json .HostConfig.PortBindings}} {{.Config.MacAddress}}' ~c",
      "inspect --format '{{range .NetworkSettings.Networks}}{{json .IPAMConfig}} {{json .Aliases}} {{json " +
        ".Links}}{{end}}' ~c",
    ],
  },
  {
    name: 'health checks',
    steps: [
      quiet(
        "create --name ~c --hostname h --health-cmd 'test -e /ok' --health-interval 3s --health-timeout 2s " +
          '--health-retries 4 --health-start-period 5s busybox',
      ),
      "inspect --format '{{json .Config.Healthcheck}}' ~c",
      quiet('create --name ~d --no-healthcheck busybox'),
      "inspect --format '{{json .Config.Healthcheck}}' ~d",
    ],
  },
  {
    name: 'logs, restarts and the rest',
    steps: [
      quiet(
        'create --name ~c --hostname h --log-driver local --log-opt max-size=1m --log-opt max-file=2 --restart ' +
          'on-failure:3 --volume-driver local busybox',
      ),
      HOST,
      quiet('create --name ~d --log-driver none busybox'),
      "inspect --format '{{json .HostConfig.LogConfig}} {{.LogPath}}' ~d",
    ],
  },
  {
    name: 'mounts of every kind',
    files: { 'src/f': 'content\n' },
    steps: [
      quiet(
        'create --name ~c --hostname h -v ~dir/src:/a:ro -v ~v:/b -v /anon --mount ' +
          'type=bind,src=~dir/src,dst=/c,readonly,bind-propagation=rslave --mount ' +
          'type=volume,src=~w,dst=/d,volume-label=a=b,volume-nocopy --mount ' +
          'type=tmpfs,dst=/e,tmpfs-size=1m,tmpfs-mode=1700 --tmpfs /f:size=64k busybox',
      ),
      "inspect --format '{{len .HostConfig.Binds}} {{json .HostConfig.Mounts}} {{json .HostConfig.Tmpfs}} {{json " +
        ".Config.Volumes}}' ~c",
      {
        line:
          "inspect --format '{{range .Mounts}}{{.Type}} {{.Destination}} {{.Driver}} {{.Mode}} {{.RW}} " +
          "{{.Propagation}}|{{end}}' ~c",
        only: /[^|]+/,
        sorted: true,
      },
      quiet('create --name ~e -v ~x:/x -v ~dir/src:/y busybox'),
      quiet('create --name ~d --pull never --volumes-from ~e:ro busybox'),
      {
        line: "inspect --format '{{range .Mounts}}{{.Type}} {{.Destination}} {{.Mode}} {{.RW}}|{{end}}' ~d",
        only: /[^|]+/,
        sorted: true,
      },
    ],
  },
  {
    name: 'what a process finds: identity',
    files: { env: 'F=file\n' },
    steps: [
      'run --rm --hostname hh --domainname dd busybox hostname',
      "run --rm -u 1000:1001 --group-add 7 busybox sh -c 'id; umask'",
      'run --rm -w /srv/deep busybox pwd',
      "run --rm -e A=1 --env-file ~dir/env busybox sh -c 'echo $A $F $PATH $HOME $HOSTNAME | sed s/[0-9a-f]\\{12\\}//'",
      'run --rm --entrypoint echo busybox over',
      "run --rm --entrypoint '' busybox echo none",
      'run --rm -l a --user 4242 busybox id -u',
      "run --rm --init busybox sh -c 'ps -o pid,comm | head -3'",
      'run --rm --label a=b --label-file ~dir/env --log-driver json-file --log-opt max-size=1m --volume-driver ' +
        'local --domainname x --stop-signal INT --stop-timeout 2 busybox true',
    ],
  },
  {
    name: 'what a process finds: limits',
    steps: [
      'run --rm --memory 64m --memory-swap 64m --memory-reservation 32m busybox cat ' +
        '/sys/fs/cgroup/memory/memory.limit_in_bytes /sys/fs/cgroup/memory/memory.memsw.limit_in_bytes ' +
        '/sys/fs/cgroup/memory/memory.soft_limit_in_bytes',
      'run --rm --device-read-bps ~disk:1mb --device-write-bps ~disk:1mb --device-read-iops ~disk:9 ' +
        '--device-write-iops ~disk:9 busybox true',
      'run --rm --cpus 0.5 busybox cat /sys/fs/cgroup/cpu/cpu.cfs_quota_us /sys/fs/cgroup/cpu/cpu.cfs_period_us',
      'run --rm --cpu-shares 300 --cpuset-cpus 0 --cpuset-mems 0 busybox cat /sys/fs/cgroup/cpu/cpu.shares ' +
        '/sys/fs/cgroup/cpuset/cpuset.cpus',
      'run --rm --cpu-period 50000 --cpu-quota 20000 busybox cat /sys/fs/cgroup/cpu/cpu.cfs_quota_us',
      'run --rm --pids-limit 33 busybox cat /sys/fs/cgroup/pids/pids.max',
      "run --rm --ulimit nofile=77:88 busybox sh -c 'ulimit -Sn; ulimit -Hn'",
      'run --rm --oom-score-adj 321 busybox cat /proc/self/oom_score_adj',
      "run --rm --shm-size 3m busybox sh -c 'df -k /dev/shm | tail -1'",
      'run --rm --memory-swappiness 7 busybox cat /sys/fs/cgroup/memory/memory.swappiness',
      'run --rm --memory 32m --oom-kill-disable busybox head -1 /sys/fs/cgroup/memory/memory.oom_control',
      'run --rm --blkio-weight 300 --blkio-weight-device /dev/null:100 busybox true',
      'run --rm --device-read-bps /dev/null:1mb busybox true',
      'run --rm --device-write-bps /dev/null:1mb busybox true',
      'run --rm --device-read-iops /dev/null:9 busybox true',
      'run --rm --device-write-iops /dev/null:9 busybox true',
      'run --rm --cgroup-parent /~p busybox true',
      'run --rm --cpu-rt-period 1000000 --cpu-rt-runtime 950000 busybox true',
      'run --rm --storage-opt size=1G busybox true',
      'create --name ~c --cpu-rt-period 1000000 --cpu-rt-runtime 950000 busybox',
      'create --name ~d --storage-opt size=1G busybox',
    ],
  },
  {
    name: 'what a process finds: security',
    steps: [
      'run --rm busybox grep -E Cap|NoNew|Seccomp: /proc/self/status',
      'run --rm --privileged busybox grep -E NoNew|Seccomp: /proc/self/status',
      'run --rm --cap-drop ALL --cap-add CHOWN busybox grep Cap /proc/self/status',
      'run --rm --cap-add SYS_TIME busybox grep Cap /proc/self/status',
      'run --rm --security-opt no-new-privileges busybox grep NoNew /proc/self/status',
      'run --rm --security-opt seccomp=unconfined busybox grep Seccomp: /proc/self/status',
      'run --rm --read-only busybox touch /x',
      'run --rm --read-only --tmpfs /run busybox touch /run/x',
      "run --rm busybox sh -c 'cat /proc/kcore /proc/timer_list | wc -c; ls /sys/firmware; touch " +
        "/proc/sys/kernel/domainname; ls /dev | grep -v core'",
      "run --rm --device /dev/null:/dev/nil:rw busybox sh -c 'ls -l /dev/nil | cut -c1-10'",
      'run --rm --device-cgroup-rule "c 10:200 rwm" busybox true',
      'run --rm --sysctl net.ipv4.ip_unprivileged_port_start=80 busybox cat ' +
        '/proc/sys/net/ipv4/ip_unprivileged_port_start',
      "run --rm busybox sh -c 'mknod /dev/x b 8 0 && cat /dev/x'",
      'run --rm busybox mount -t tmpfs t /tmp',
      'run --rm -u 1 busybox grep Cap /proc/self/status',
      { line: 'run --rm busybox cat /proc/mounts', only: / \/(dev|sys)\S* \S+ (ro|rw)/, sorted: true },
    ],
  },
  {
    name: 'namespaces are shared on request',
    steps: [
      quiet('run -d --name ~c --ipc shareable busybox sleep 900'),
      "run --rm --pid container:~c busybox sh -c 'ps -o comm | grep -c sleep'",
      'run --rm --ipc container:~c busybox true',
      'run --rm --network container:~c busybox true',
      "run --rm --uts host busybox sh -c 'test $(hostname) = h1 && echo same'",
      "run --rm --pid host busybox sh -c 'test $(ls /proc 2>/dev/null | grep -c ^[0-9]) -gt 5 && echo many'",
      'run --rm --cgroupns private busybox true',
      'run --rm --userns host busybox true',
      'run --rm --ipc host busybox true',
      'run --rm --ipc none busybox ls -d /dev/shm',
      'run --rm --runtime runc busybox true',
      'run --rm --platform linux/amd64 busybox true',
      'create --platform linux/amd64 --name ~d busybox',
      'create --link ~c:other --name ~e busybox',
      "inspect --format '{{json .HostConfig.Links}}' ~e",
      'create --mac-address 02:42:ac:11:00:77 --name ~f busybox',
    ],
  },
  {
    name: 'namespaces that can not be shared',
    refusals: true,
    steps: [
      quiet('create --name ~c busybox true'),
      quiet('run -d --name ~d --ipc private busybox sleep 900'),
      'run --rm --ipc container:~d busybox true',
      'run --rm --ipc container:~c busybox true',
      'run --rm --pid container:~c busybox true',
      'run --rm --network container:~c busybox true',
      'run --rm --pid container:~no busybox true',
      'run --rm --network host -p 80:80 busybox true',
      'run --rm --network container:~d -p 80:80 busybox true',
      'run --rm --network container:~d --hostname x busybox true',
      'run --rm --network host --link ~d busybox true',
      'run --rm --uts host --hostname x busybox true',
      'run --rm --network container:~d --dns 1.1.1.1 busybox true',
      'run --rm --network container:~d --add-host a:1.1.1.1 busybox true',
      'run --rm --network container:~d --mac-address 02:42:ac:11:00:09 busybox true',
      'run --rm --network container:~d --expose 80 busybox true',
      'run --rm --network none --ip 1.2.3.4 busybox true',
    ],
  },
  {
    name: 'tty',
    steps: [
      { line: "run --rm -t busybox sh -c 'tty; echo err >&2'", tty: true },
      'run --rm --tty busybox echo hi',
      'run --rm -it busybox true',
      { line: "run --rm -t -e TERM=dumb busybox sh -c 'echo $TERM'" },
    ],
  },
  {
    name: 'a health check turns healthy and unhealthy',
    steps: [
      quiet(
        "run -d --name ~c --health-cmd 'test -e /ok' --health-interval 300ms --health-retries 2 --health-timeout " +
          '2s --health-start-period 0s busybox sleep 900',
      ),
      { line: "inspect --format '{{.State.Health.Status}}' ~c", until: /^unhealthy/ },
      quiet('exec ~c touch /ok'),
      { line: "inspect --format '{{.State.Health.Status}} {{.State.Health.FailingStreak}}' ~c", until: /^healthy/ },
      { line: 'ps --filter health=healthy --filter name=~c --format {{.Names}}' },
      quiet('run -d --name ~d --no-healthcheck busybox sleep 900'),
      "inspect --format '{{json .State.Health}}' ~d",
    ],
  },
]
