import { quiet, type Scenario } from './case.ts'

/** Networks further: configuration networks, parents, both families, ways in and out. */
export const NET_CASES: readonly Scenario[] = [
  {
    name: 'settings come from a configuration network',
    steps: [
      quiet('network create --config-only --subnet 10.231.0.0/24 --label a=b ~c'),
      "network inspect --format '{{.Driver}} {{.ConfigOnly}} {{json .IPAM.Config}} {{json .Labels}}' ~c",
      quiet('network create --config-from ~c ~n'),
      "network inspect --format '{{.Driver}} {{.ConfigOnly}} {{json .ConfigFrom}} {{json .IPAM.Config}}' ~n",
      { line: 'run --rm --network ~n busybox ip -4 -o addr show eth0', only: /inet \S+/ },
      'network rm ~c',
      'network rm ~n',
      'network rm ~c',
    ],
  },
  {
    name: 'what configuration networks can not',
    refusals: true,
    steps: [
      quiet('network create --config-only ~c'),
      'network create --config-from ~c --subnet 10.232.0.0/24 ~n',
      'network create --config-from ~c --internal ~n',
      quiet('network rm ~n'),
      'network create --config-only --internal ~d',
      'network create --config-only --config-from ~c ~d',
    ],
  },
  { name: 'the ingress network is for a swarm', steps: ['network create --ingress ~n'] },
  {
    name: 'options of bridges that make no sense',
    refusals: true,
    steps: [
      'network create -d bridge --subnet 10.233.0.0/24 --subnet 10.234.0.0/24 ~n',
      'network create --subnet 10.233.0.0/24 --gateway 10.234.0.1 ~n',
      'network create -o com.docker.network.bridge.enable_ip_masquerade=maybe ~n',
      'network create -o com.docker.network.bridge.host_binding_ipv4=bogus ~n',
    ],
  },
  {
    name: 'macvlan puts containers on the wire of a parent',
    alone: true,
    steps: [
      quiet(
        'network create -d macvlan --subnet 10.235.0.0/24 --gateway 10.235.0.1 --ip-range 10.235.0.64/26 -o ' +
          'parent=eth0 -o macvlan_mode=private ~n',
      ),
      "network inspect --format '{{.Driver}} {{json .Options}} {{json .IPAM.Config}}' ~n",
      'network create -d macvlan --subnet 10.236.0.0/24 -o parent=eth0 ~second',
      { line: 'run --rm --network ~n busybox ip -4 -o addr show eth0', only: /inet \S+/ },
      { line: 'run --rm --network ~n busybox ip route', only: /^default.*/ },
      'network create -d macvlan -o parent=nope ~m',
      'network create -d macvlan -o parent=eth0.5000 ~m',
      'network create -d macvlan -o parent=eth0 -o macvlan_mode=bogus ~m',
      'network create -d ipvlan -o parent=eth0 -o ipvlan_mode=bogus ~m',
      quiet('run -d --name ~c --network ~n -p 18080:80 busybox sleep 900'),
      'port ~c',
      "inspect --format '{{json .NetworkSettings.Ports}}' ~c",
    ],
  },
  {
    name: 'containers of both families',
    steps: [
      quiet('network create --ipv6 --subnet 10.237.0.0/24 --subnet fd00:237::/64 ~n'),
      quiet('run -d --name ~c --network ~n --ip6 fd00:237::9 -p 18081:80 busybox sleep 900'),
      'inspect --format \'{{with index .NetworkSettings.Networks "~n"}}{{.IPAddress}} ' +
        "{{.GlobalIPv6Address}}/{{.GlobalIPv6PrefixLen}} {{.IPv6Gateway}} {{json .IPAMConfig}}{{end}}' ~c",
      'port ~c',
      { line: "network inspect --format '{{range .Containers}}{{.Name}} {{.IPv4Address}} {{.IPv6Address}}{{end}}' ~n" },
      { line: 'exec ~c ip -6 route', only: /^default via \S+/ },
      { line: 'exec ~c cat /etc/hosts', only: /^\S+(?=\s+[0-9a-f]{12})/ },
      { line: 'run --rm --network ~n busybox ping -6 -c1 -W3 fd00:237::9', only: /\d+ packets received/ },
      'run --rm --network ~n --ip6 fd00:238::9 busybox true',
      'run --rm --network ~n --ip6 10.0.0.1 busybox true',
    ],
  },
  {
    name: 'namespaces of others',
    steps: [
      quiet('run -d --name ~c --hostname ~h busybox sleep 900'),
      { line: 'run --rm --network container:~c busybox ip -o link', only: /eth0/ },
      'run --rm --network container:~no busybox true',
      'run --rm --network none busybox ls /sys/class/net',
      'network connect bridge ~c',
      'network disconnect bridge ~c',
      'exec ~c ls /sys/class/net',
      'network connect bridge ~c',
      { line: 'exec ~c ls -1 /sys/class/net', only: /^eth|^lo/ },
      quiet('run -d --name ~d --network host busybox sleep 900'),
      'network connect bridge ~d',
      'network disconnect host ~d',
      quiet('run -d --name ~e --network none busybox sleep 900'),
      'network connect bridge ~e',
      quiet('network create ~n'),
      quiet('run -d --name ~f --network container:~c busybox sleep 900'),
      'network connect ~n ~f',
    ],
  },
  {
    name: 'ports in ranges and at addresses',
    steps: [
      quiet('run -d --name ~c -p 18090-18092:80/tcp -p 127.0.0.1::81 -p 127.0.0.2:18093:82/udp busybox sleep 900'),
      { line: 'port ~c', only: /^80.*(?=809[0-2])|^82.*/, sorted: true },
      { line: 'port ~c 81', only: /127\.0\.0\.1/ },
      'run --rm --name ~d -p 127.0.0.2:18093:82/udp busybox true',
      'run --rm --name ~e -p 127.0.0.3:18093:82/udp busybox true',
      quiet('stop -t 0 ~c'),
      'port ~c',
    ],
  },
  {
    name: 'a stopped container joins and leaves',
    steps: [
      quiet('network create --subnet 10.239.0.0/24 ~n'),
      quiet('create --name ~c busybox sleep 900'),
      'network connect --ip 10.239.0.50 --alias nick ~n ~c',
      'network disconnect bridge ~c',
      quiet('start ~c'),
      { line: 'exec ~c ip -4 -o addr show eth0', only: /inet \S+/ },
      { line: 'run --rm --network ~n busybox ping -c1 -W3 nick', only: /\d+ packets received/ },
      quiet('restart -t 0 ~c'),
      { line: 'exec ~c ip -4 -o addr show eth0', only: /inet \S+/ },
      quiet('rename ~c ~d'),
      { line: 'run --rm --network ~n busybox ping -c1 -W3 ~d', only: /\d+ packets received/ },
    ],
  },
  {
    name: 'networks of new clients: several at once, MACs of each, priorities',
    steps: [
      quiet('network create --subnet 10.240.0.0/24 ~n'),
      quiet('network create --ipv4=false --ipv6 ~m'),
      quiet(
        'run -d --name ~c --network name=~n,ip=10.240.0.9,mac-address=02:42:00:00:00:09,alias=q --network ' +
          'name=~m,gw-priority=5,driver-opt=com.docker.network.endpoint.ifname=six busybox sleep 900',
      ),
      { line: 'exec ~c ls /sys/class/net', says: /eth0\nlo\nsix/ },
      { line: 'exec ~c cat /sys/class/net/eth0/address', says: /02:42:00:00:00:09/ },
      { line: 'exec ~c ip -6 route', only: /^default via fd|(?<=^default.*)dev \w+/, says: /default via fd\ndev six/ },
      {
        line: "network inspect --format '{{.EnableIPv4}} {{.EnableIPv6}} {{len .IPAM.Config}}' ~m",
        says: /^false true 1/,
      },
    ],
  },
]
